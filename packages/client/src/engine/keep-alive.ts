/**
 * Watches both directions with one deadline on the monotonic clock. The deadline moves only when it
 * is reached, so traffic costs two timestamps and no timer.
 */
import * as packetType from '@godwit/protocol/packet-types';
import type { Clock, Timer } from '@godwit/runtime';
import { MqttError } from '../errors.ts';
import type { Link } from './link.ts';
import type { Outbox } from './outbox.ts';

/** Longest wait for the answer to a PINGREQ. */
const answerMsMax = 30_000;

export class KeepAlive {
  readonly #clock: Clock;
  readonly #connection: Link;
  /** Provides the time of the last write. */
  readonly #outbox: Outbox;
  #intervalMs = 0;
  #receivedAt = 0;
  /** When the unanswered PINGREQ was sent. */
  #pingedAt: number | undefined;
  #timer: Timer | undefined;

  constructor(clock: Clock, connection: Link, outbox: Outbox) {
    this.#clock = clock;
    this.#connection = connection;
    this.#outbox = outbox;
  }

  /** Starts with the interval agreed in CONNACK; 0 disables keep alive. */
  start(intervalMs: number): void {
    this.#intervalMs = intervalMs;
    // The delay lets code that awaits the connection send first.
    if (intervalMs > 0) this.#timer = this.#clock.after(1, () => this.#watch());
  }

  /** Pings now, because the timer may have missed a suspension of the machine. */
  probe(): void {
    if (this.#intervalMs > 0 && this.#pingedAt === undefined) this.#ping();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#intervalMs = 0;
  }

  received(): void {
    this.#receivedAt = this.#clock.monotonicMs();
    this.#pingedAt = undefined;
  }

  /** Waits for the deadline, then pings or times out. */
  #watch(): void {
    const intervalMs = this.#intervalMs;
    const pingedAt = this.#pingedAt;
    const deadline =
      pingedAt === undefined
        ? Math.min(this.#outbox.writtenAt, this.#receivedAt) + intervalMs
        : pingedAt + Math.min(intervalMs, answerMsMax);
    const leftMs = Math.ceil(deadline - this.#clock.monotonicMs());
    if (leftMs > 0) this.#timer = this.#clock.after(leftMs, () => this.#watch());
    // [MQTT-3.1.2-20] The client pings when either side has been silent for the interval.
    else if (pingedAt === undefined) this.#ping();
    else {
      // If this process was blocked, PINGRESP may still be waiting to be read.
      this.#clock.defer(() => {
        // While reading is paused, PINGRESP cannot arrive.
        if (this.#connection.isPaused) this.received();
        if (this.#pingedAt !== undefined)
          this.#connection.fail(new MqttError('keep-alive-timeout'));
        else if (this.#intervalMs > 0) this.#watch();
      });
    }
  }

  #ping(): void {
    this.#timer?.cancel();
    this.#connection.send({ type: packetType.pingreq });
    this.#pingedAt = this.#clock.monotonicMs();
    this.#watch();
  }
}
