/**
 * Keeps the connection alive in both directions with one deadline on the monotonic clock, moved
 * only when it is reached: traffic costs two stamps and no timer.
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
  /** What knows when we wrote last. */
  readonly #outbox: Outbox;
  #intervalMs = 0;
  #receivedAt = 0;
  /** When the PINGREQ that nothing followed yet was sent. */
  #pingedAt: number | undefined;
  #timer: Timer | undefined;

  constructor(clock: Clock, connection: Link, outbox: Outbox) {
    this.#clock = clock;
    this.#connection = connection;
    this.#outbox = outbox;
  }

  /** CONNACK has come, and says how long; with an interval of 0 nothing is done. */
  start(intervalMs: number): void {
    this.#intervalMs = intervalMs;
    // not at once: those who waited for the connection may have something to send
    if (intervalMs > 0) this.#timer = this.#clock.after(1, () => this.#watch());
  }

  /** After a pause of which the timer may know nothing: is the server still there? */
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

  /** Waits for the deadline, or does what is due. */
  #watch(): void {
    const intervalMs = this.#intervalMs;
    const pingedAt = this.#pingedAt;
    const deadline =
      pingedAt === undefined
        ? Math.min(this.#outbox.writtenAt, this.#receivedAt) + intervalMs
        : pingedAt + Math.min(intervalMs, answerMsMax);
    const leftMs = Math.ceil(deadline - this.#clock.monotonicMs());
    if (leftMs > 0) this.#timer = this.#clock.after(leftMs, () => this.#watch());
    // [MQTT-3.1.2-20] the longest silence; a server that only reads is asked for a sign of life
    else if (pingedAt === undefined) this.#ping();
    else {
      // the answer may be waiting to be read, if this process was held up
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
