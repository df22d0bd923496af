/**
 * One stream on the home that keeps it. Its reader has the messages, and only retention releases
 * them. Their times fall only where the calendar has jumped, so a time is found by binary search.
 */

import type { Message } from '../message/message.ts';
import type { QueueReader, ReaderOwner } from '../reader/queue-reader.ts';
import { jumpMinMs, type SteadyClock } from '../time/steady-clock.ts';
import { OldestTime } from './oldest-time.ts';
import { SourceSamples } from './source-samples.ts';
import type { Located, StreamPage, StreamPosition } from './store-port.ts';
import type { StreamOptions } from './stream-options.ts';
import type { StreamInfo } from './stream-types.ts';
import { TopicIndex } from './topic-index.ts';
import { Wakeup } from './wakeup.ts';

/** Upper bounds on a page. Each connected subscriber holds one page. */
const pageMessagesMax = 1024;
const pageBytesMax = 128 * 1024;
/** How long an early deletion is reported. */
const earlyDeletionMs = 3_600_000;

/** The creation time in the name of a reader's session, which no later namesake shares. */
export function idOf({ clientId }: QueueReader): number {
  return Number(clientId.split('/')[2]) + 1;
}

export class KeptStream implements ReaderOwner {
  readonly name: string;
  readonly reader: QueueReader;
  /** Null while the stream is gone. */
  options: StreamOptions | null = null;
  /** Wakes the reads that wait for a new message. */
  readonly arrivals: Wakeup = new Wakeup();
  readonly index: TopicIndex;
  readonly #clock: SteadyClock;
  readonly #id: number;
  readonly #oldest: OldestTime;
  #newestMs = 0;
  readonly #sources = new SourceSamples();
  /** `bytesMax` has deleted a message since the last {@link retain}. */
  #hasOverflowed = false;
  /** The last deletion at `bytesMax`: its steady time, the age of the oldest message left, and the bound. */
  #overflow: { atMs: number; keptSeconds: number; bytesMax: number } | null = null;

  constructor(name: string, reader: QueueReader, clock: SteadyClock) {
    this.#clock = clock;
    this.index = new TopicIndex(reader, clock);
    this.name = name;
    this.reader = reader;
    this.#id = idOf(reader);
    this.#oldest = new OldestTime(reader);
    reader.owner = this;
  }

  /** An empty stream syncs its first message at once, so that it has an oldest time to show. */
  get canWait(): boolean {
    return !this.arrivals.isAwaited && this.reader.lastNumber > this.reader.doneUpTo;
  }

  /** Reads the times of the messages that an earlier run left. */
  async restore(): Promise<void> {
    await this.reader.orderTimes();
    const newestMs = await this.timeOf(this.reader.lastNumber);
    this.#newestMs ||= newestMs ?? 0;
    await this.#oldest.refresh();
  }

  /** A search needs ordered times, so they go back only after a jump of the clock. */
  arrived(timeMs: number): number {
    const earliestMs = this.#newestMs - jumpMinMs;
    const hasJumped = timeMs < earliestMs && this.#clock.calendarMs() < earliestMs;
    if (timeMs > this.#newestMs || hasJumped) this.#newestMs = timeMs;
    this.arrivals.wake();
    return this.#newestMs;
  }

  offered(message: Message): void {
    if (this.options?.keepSeconds !== undefined)
      this.#sources.add(message, this.reader.bounds.bytesMax);
  }

  overflowed(): void {
    this.#hasOverflowed = true;
  }

  /** Turns a position into an exact one of this stream; by default the one after the newest message. */
  async locate(wanted?: StreamPosition): Promise<Located> {
    await this.reader.flush();
    const end = this.reader.lastNumber;
    const streamId = this.#id;
    // A time in the future has no offset yet.
    if (wanted && wanted.fromMs > this.#clock.calendarMs()) return { ...wanted, end };
    let after = wanted?.after ?? end;
    const isReset = wanted !== undefined && (await this.#isLost(wanted));
    if (isReset) {
      // All messages that a restored stream has got since are later than the reader's last one.
      const isSame = wanted.streamId === streamId || wanted.streamId === 0;
      after = (await this.seek(isSame && wanted.atMs ? wanted.atMs + 1 : 0)) - 1;
    } else if (wanted?.fromMs) after = (await this.seek(wanted.fromMs)) - 1;
    const isKept = after > this.reader.doneUpTo;
    const atMs = (isKept ? await this.timeOf(after) : null) ?? (isReset ? 0 : wanted?.atMs);
    // No page would tell a reader of an empty stream what it has missed.
    const skipped = this.reader.doneUpTo >= end ? Math.max(0, end - after) : 0;
    // A reader that stops at the end must not wait for lost messages.
    return {
      streamId,
      after: after + skipped,
      fromMs: 0,
      atMs,
      end: this.reader.lastNumber === end ? this.reader.lastIntactNumber : end,
      isReset,
      skipped,
    };
  }

  /** Whether a position is one of an earlier stream, or of messages that a restore has undone. */
  async #isLost({ streamId, after, fromMs, atMs }: StreamPosition): Promise<boolean> {
    if (streamId !== 0 && streamId !== this.#id) return true;
    // A bare offset may lie in the future.
    if (fromMs !== 0 || (streamId === 0 && !atMs)) return false;
    if (after > this.reader.lastNumber) return true;
    if (!atMs || after <= this.reader.doneUpTo) return false;
    const [batch] = await this.reader.pick([after], 0);
    return batch?.numbers[0] === after && batch.timesMs[0] > atMs;
  }

  /** The time of a message, or of the oldest one if it is deleted; null beyond the newest. */
  async timeOf(offset: number): Promise<number | null> {
    return (await this.reader.pick([offset], 0))[0]?.timesMs[0] ?? null;
  }

  /** The offset of the first message at or after a time; the next offset if there is none. */
  async seek(timeMs: number): Promise<number> {
    const { doneUpTo, lastNumber, leads } = this.reader;
    const ranges = leads.ranges(doneUpTo + 1, lastNumber);
    /** The range that begins soonest after the time, for a time that no range has. */
    let next = { first: doneUpTo + 1, firstMs: Number.POSITIVE_INFINITY };
    let isBeforeOldest = false;
    if (ranges.length <= 1 && timeMs > this.#newestMs) return lastNumber + 1;
    for (const [first, last] of ranges) {
      const firstMs = (await this.timeOf(first)) ?? timeMs;
      if (firstMs > timeMs) {
        isBeforeOldest ||= first === doneUpTo + 1;
        if (firstMs < next.firstMs) next = { first, firstMs };
      } else if (timeMs <= ((await this.timeOf(last)) ?? timeMs)) {
        return await this.#search(first, last + 1, last - first + 1, foundMs => foundMs < timeMs);
      }
    }
    if (timeMs > this.#newestMs) return lastNumber + 1;
    return isBeforeOldest ? doneUpTo + 1 : next.first;
  }

  /**
   * The first offset from `low` on whose message is not too early, or else `high`.
   * @param reach the width of the first step, which doubles
   */
  async #search(
    low: number,
    high: number,
    reach: number,
    isEarly: (timeMs: number, offset: number) => boolean,
  ): Promise<number> {
    if (low >= high) return low;
    const middle = low + Math.min(reach - 1, Math.floor((high - low) / 2));
    const timeMs = await this.timeOf(middle);
    return timeMs !== null && isEarly(timeMs, middle)
      ? this.#search(middle + 1, high, 2 * reach, isEarly)
      : this.#search(low, middle, 2 * reach, isEarly);
  }

  /** The messages after a position. Waits once for an arrival, and is null if there are still none. */
  async read(position: StreamPosition): Promise<StreamPage | null> {
    const { lastNumber } = this.reader;
    const page = await this.#page(position);
    if (page !== null) return page;
    void this.reader.flush();
    if (this.reader.lastNumber === lastNumber) await this.arrivals.wait();
    return await this.#page(position);
  }

  /** Deletes the messages that are older than `keepSeconds`. @param nowMs in steady time */
  async retain(nowMs: number): Promise<void> {
    const hasOverflowed = this.#hasOverflowed;
    this.#hasOverflowed = false;
    await this.#oldest.refresh();
    const keepSeconds = this.options?.keepSeconds;
    const { timeMs: oldestMs } = this.#oldest;
    if (keepSeconds === undefined || oldestMs === null) return;
    const { doneUpTo, lastNumber, leads } = this.reader;
    if (hasOverflowed) {
      const keptSeconds = Math.max(
        0,
        Math.round((nowMs - oldestMs - leads.of(doneUpTo + 1)) / 1000),
      );
      this.#overflow = { atMs: nowMs, keptSeconds, bytesMax: this.reader.bounds.bytesMax };
    }
    const isOld = (timeMs: number, offset: number): boolean =>
      timeMs + leads.of(offset) < nowMs - keepSeconds * 1000;
    if (!isOld(oldestMs, doneUpTo + 1)) return;
    this.reader.done((await this.#search(doneUpTo + 1, lastNumber + 1, 1, isOld)) - 1);
    await this.#oldest.refresh();
  }

  /** @param slowest the offset that the slowest of the `readers` has passed */
  info(readers: number, slowest: number, mountPointOf: (topic: string) => string): StreamInfo {
    const { options, name } = this;
    const { waitingBytes: bytes, doneUpTo, dropped } = this.reader.stats;
    const lastNumber = this.reader.lastDelayedNumber;
    const messages = lastNumber - doneUpTo - this.reader.lostCount;
    return {
      name,
      state: options === null ? 'gone' : 'active',
      filter: options?.filter ?? null,
      keepSeconds: options?.keepSeconds ?? null,
      bytesMax: options === null ? null : this.reader.bounds.bytesMax,
      messages,
      bytes,
      firstOffset: doneUpTo + 1,
      lastOffset: lastNumber,
      oldestAtMs: messages === 0 ? null : (this.#oldest.calendarMs ?? this.#newestMs),
      readers,
      lagMessages: Math.max(0, lastNumber - Math.max(slowest, doneUpTo)),
      dropped,
      ...(this.#deletesEarly && {
        deletesEarly: {
          keptSeconds: this.#overflow!.keptSeconds,
          source: this.#sources.largest(mountPointOf),
        },
      }),
    };
  }

  /** Whether the last overflow was recent and too early, and no new setting has mended that since. */
  get #deletesEarly(): boolean {
    if (this.#overflow === null) return false;
    const { atMs, keptSeconds, bytesMax } = this.#overflow;
    return (
      this.#clock.steadyMs() < atMs + earlyDeletionMs &&
      keptSeconds < (this.options?.keepSeconds ?? 0) &&
      this.reader.bounds.bytesMax <= bytesMax
    );
  }

  async #page({
    streamId,
    after,
    fromMs,
    lastValuesUpTo = 0,
  }: StreamPosition): Promise<StreamPage | null> {
    const isKnown = streamId === 0 || streamId === this.#id;
    const isExact = isKnown && fromMs === 0;
    const { lastNumber } = this.reader;
    // A reader of an earlier stream of this name begins with the oldest message.
    const passed = isExact ? after : (await this.seek(isKnown ? fromMs : 0)) - 1;
    if (!isExact && passed >= lastNumber) return null;
    const wantsLast = isKnown && passed < lastValuesUpTo;
    const [first, count] = wantsLast
      ? await this.index.nextLastValues(passed, lastValuesUpTo, pageMessagesMax)
      : [passed + 1, pageMessagesMax];
    const batch = await this.reader.peek(first - 1, count, pageBytesMax);
    if (batch === null) return null;
    const { bytes, ends, timesMs, numbers } = batch;
    const skipped = isExact ? Math.max(0, numbers[0] - 1 - Math.max(after, lastValuesUpTo)) : 0;
    const filter = this.options?.filter;
    return { streamId: this.#id, filter, first: numbers[0], skipped, bytes, ends, timesMs };
  }
}
