/**
 * The default window of one MQTT 3.x connection. A small window makes a distant server slow, and
 * MQTT.js has none. But without one, a burst to a nearby server overflows the queues of its
 * subscribers. So the window starts small, and grows only while acknowledgements are slow to come.
 */
import type { Clock, Timer } from '@godwit/runtime';
import type { SendWindow } from '../../engine/session.ts';
import { inflightMax, packetIdMax } from '../../limits.ts';

/** How long a full window is watched before its size changes. */
const watchMs = 10;
const growthFactor = 5;

export class GrowingWindow implements SendWindow {
  readonly #clock: Clock;
  readonly #onJudged: () => void;
  #size = inflightMax;
  /** Messages acknowledged since the watch began. */
  #acknowledged = 0;
  #isWatching = false;
  /** Whether the size can no longer change. */
  #isFinal = false;
  #timer: Timer | undefined;

  /** @param onJudged sends the messages that wait for the window, if there is room now */
  constructor(clock: Clock, onJudged: () => void) {
    this.#clock = clock;
    this.#onJudged = onJudged;
  }

  hasRoom(inFlight: number, qos2InFlight: number): boolean {
    // Mosquitto acknowledges QoS 2 messages beyond its own window, and discards them.
    if (qos2InFlight >= inflightMax) return false;
    if (inFlight < this.#size) return true;
    if (!this.#isWatching && !this.#isFinal) this.#watch(inFlight);
    return false;
  }

  onAcknowledged(): void {
    this.#acknowledged += 1;
  }

  close(): void {
    this.#isFinal = true;
    this.#timer?.cancel();
  }

  #watch(inFlight: number): void {
    this.#isWatching = true;
    this.#acknowledged = 0;
    // Time in which this process is busy must not count: write first, and read before judging.
    this.#clock.defer(() => {
      if (this.#isFinal) return;
      this.#timer = this.#clock.after(watchMs, () =>
        this.#clock.defer(() => this.#judge(inFlight)),
      );
    });
  }

  /** @param inFlight the messages in flight when the watch began */
  #judge(inFlight: number): void {
    this.#isWatching = false;
    if (this.#isFinal) return;
    if (this.#acknowledged > inFlight) {
      // A message was sent and acknowledged during the watch, so the server is near.
      this.#size = inflightMax;
      this.#isFinal = true;
    } else if (this.#acknowledged < inflightMax) {
      this.#size = Math.min(this.#size * growthFactor, packetIdMax);
      this.#isFinal = this.#size === packetIdMax;
    }
    this.#onJudged();
  }
}
