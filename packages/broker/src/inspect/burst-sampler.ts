/**
 * Picks the messages that go into `LastMessages`. While a chunk is being read, a message only leaves
 * its offsets in a ring, which advances when the topic changes. At the chunk's end, the newest message
 * of each topic in the ring is copied. So a burst costs eight copies at most, and its last message is
 * always among them.
 */
import type { PublishParts } from '@godwit/protocol';
import type { Route } from '../routing/route.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import {
  type LastMessages,
  lastTopicsMax,
  type Publisher,
  type SentMessage,
} from './last-messages.ts';

type Sample = { -readonly [Key in keyof SentMessage]: SentMessage[Key] };

const none = new Uint8Array(0);

export class BurstSampler {
  readonly #kept: LastMessages;
  readonly #clock: SteadyClock;
  readonly #ring: readonly Sample[];
  /** The publisher of the samples; null while there are none. */
  #from: Publisher | null = null;
  /** The changes of topic since the last flush. */
  #changes = 0;

  constructor(kept: LastMessages, clock: SteadyClock) {
    this.#kept = kept;
    this.#clock = clock;
    this.#ring = Array.from({ length: lastTopicsMax }, () => ({
      route: null!,
      bytes: none,
      payloadStart: 0,
      payloadEnd: 0,
      retain: false,
    }));
  }

  /** Notes a message. Its bytes must stay unchanged until {@link flush}. */
  note(from: Publisher, route: Route, message: PublishParts, retain: boolean): void {
    if (this.#from !== from) {
      this.flush();
      this.#from = from;
    } else if (this.#at(this.#changes).route !== route) this.#changes += 1;
    const sample = this.#at(this.#changes);
    // A needless store would cost a write barrier.
    if (sample.route !== route) sample.route = route;
    if (sample.bytes !== message.bytes) sample.bytes = message.bytes;
    sample.payloadStart = message.payloadStart;
    sample.payloadEnd = message.payloadEnd;
    sample.retain = retain;
  }

  /** Notes a message that has the topic, the flags and the buffer of the last one. */
  noteRepeat(payloadStart: number, payloadEnd: number): void {
    const sample = this.#at(this.#changes);
    sample.payloadStart = payloadStart;
    sample.payloadEnd = payloadEnd;
  }

  flush(): void {
    const from = this.#from;
    if (from === null) return;
    const nowMs = this.#clock.calendarMs();
    const last = this.#changes;
    for (let change = Math.max(0, last + 1 - lastTopicsMax); change <= last; change += 1) {
      const sample = this.#at(change);
      let later = change + 1;
      while (later <= last && this.#at(later).route !== sample.route) later += 1;
      if (later > last) this.#kept.add(from, sample, nowMs);
      sample.route = null!;
      sample.bytes = none;
    }
    this.#from = null;
    this.#changes = 0;
  }

  #at(change: number): Sample {
    return this.#ring[change % lastTopicsMax];
  }
}
