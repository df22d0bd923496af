/**
 * Copies a home's record of events to a stream of the engine, and reads it back at a start.
 * No client waits for it, and its failures are only logged. Each chunk is one {@link Write} as
 * deflated JSON.
 */

import { promisify } from 'node:util';
import { deflateRaw, inflateRawSync } from 'node:zlib';
import type { EventRecord, StoredEvents } from '@godwit/broker/internal';
import { type Clock, errorText, Serializer, type Timer } from '@godwit/runtime';
import { waitAtMost } from '@godwit/runtime/internal';
import type { Stream, Streams } from '@godwit/storage';
import type { Log } from '../log/log.ts';

/** Older versions take files that begin with `audit-` for data, so their restores replace them too. */
export const eventsStream = 'audit-events';

interface Write {
  readonly events: StoredEvents;
  /** The write has the whole record, so earlier writes are not needed. */
  readonly isWhole: boolean;
  /** The home was stopping in order. */
  readonly isLast: boolean;
}

interface EventStoreParts {
  readonly record: EventRecord;
  readonly streams: Streams;
  readonly clock: Clock;
  readonly log: Pick<Log, 'warn'>;
  /** Called if the previous run has not stopped in order. */
  onUncleanStart(): void;
}

const kib = 1024;
const fileBytes = 64 * kib;
/** An event waits this long for others to share its write. */
const gatherMs = 1000;
/** The bytes that may be written without a pause. Repeats may use only half of them. */
const burstBytes = 1024 * kib;
/** The lasting rate of writes, which is 11 MB a day. */
const bytesPerSecond = 128;
/** A write counts as at least one page of the disk. */
const pageBytes = 4 * kib;
/** The whole record is written anew when the changes since its last copy count as this many bytes. */
const changeBytesMax = 256 * kib;
/** How long a stop waits for the last write. */
const stopMsMax = 5000;
/** How long after the start a request for the record waits for its stored part. */
const restoreMsMax = 30_000;
const retryMs = 30_000;

const costOf = (bytes: number): number => Math.max(pageBytes, bytes);
const msFor = (bytes: number): number => (1000 * bytes) / bytesPerSecond;

export class EventStore {
  readonly #parts: EventStoreParts;
  readonly #turns = new Serializer();
  /** Null until the stored events are read. */
  #stream: Stream | null = null;
  /** The cost of the writes since the last whole one; infinite if the next write must be whole. */
  #changeBytes = Number.POSITIVE_INFINITY;
  /** The monotonic time at which the lasting rate has made up for all writes so far. */
  #paidAtMs = 0;
  /** The next write, until it begins. */
  #next: { readonly timer: Timer; readonly atMs: number } | null = null;
  #isFailing = false;
  #closing: Promise<void> | null = null;

  constructor(parts: EventStoreParts) {
    this.#parts = parts;
    parts.record.onChange = isNew => this.#schedule(isNew);
    // The first write marks the record as in use, so that the next start can notice a kill.
    parts.record.restored = waitAtMost(parts.clock, restoreMsMax, this.#store(false));
  }

  /** Writes the last events, and marks the stop as clean. */
  close(): Promise<void> {
    this.#next?.timer.cancel();
    this.#closing ??= waitAtMost(this.#parts.clock, stopMsMax, this.#store(true));
    return this.#closing;
  }

  #schedule(isNew: boolean): void {
    if (this.#closing !== null) return;
    const { clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    const allowedAtMs = this.#paidAtMs - msFor(isNew ? burstBytes : burstBytes / 2);
    const atMs = Math.max(allowedAtMs, nowMs + (this.#isFailing ? retryMs : gatherMs));
    if (this.#next !== null && this.#next.atMs <= atMs) return;
    this.#next?.timer.cancel();
    this.#next = { atMs, timer: clock.after(atMs - nowMs, () => void this.#store(false)) };
  }

  /** Never rejects. */
  #store(isLast: boolean): Promise<void> {
    return this.#turns.run(async () => {
      try {
        this.#stream ??= await this.#read();
        await this.#write(this.#stream, isLast);
        this.#isFailing = false;
      } catch (error) {
        if (!this.#isFailing && !isLast) this.#warn('the record of events cannot be stored', error);
        this.#isFailing = true;
        this.#changeBytes = Number.POSITIVE_INFINITY;
        this.#cancelNext();
        this.#schedule(true);
      }
    });
  }

  async #read(): Promise<Stream> {
    const { streams, record, onUncleanStart } = this.#parts;
    const stream = await streams.open(eventsStream, fileBytes);
    const writes: StoredEvents[] = [];
    let changeBytes = 0;
    let isUnclean = false;
    for (const [age, chunk] of stream.chunks.toReversed().entries()) {
      try {
        const write: Write = JSON.parse(`${inflateRawSync(await stream.read(chunk))}`);
        writes.unshift({ ...write.events });
        // The mark of a clean stop may have been in a part that was lost to damage.
        if (age === 0) isUnclean = !write.isLast && chunk.first > (stream.lostUpTo ?? 0);
        if (write.isWhole) {
          this.#changeBytes = changeBytes;
          break;
        }
        changeBytes += costOf(chunk.byteLength);
      } catch (error) {
        this.#warn('a part of the record of events is unreadable', error);
        changeBytes = Number.POSITIVE_INFINITY;
      }
    }
    record.restore(writes);
    if (isUnclean) onUncleanStart();
    return stream;
  }

  async #write(stream: Stream, isLast: boolean): Promise<void> {
    const { record, clock } = this.#parts;
    this.#cancelNext();
    const isWhole = this.#changeBytes >= changeBytesMax;
    const write: Write = { events: record.take(isWhole), isWhole, isLast };
    const bytes = await promisify(deflateRaw)(JSON.stringify(write));
    const cost = costOf(bytes.length);
    this.#paidAtMs = Math.max(this.#paidAtMs, clock.monotonicMs()) + msFor(cost);
    const previous = Math.max(stream.chunks.at(-1)?.first ?? 0, stream.lostUpTo ?? 0);
    await stream.append(previous + 1, 1, bytes);
    this.#changeBytes = isWhole ? 0 : this.#changeBytes + cost;
    if (isWhole) await stream.trim(previous);
  }

  #cancelNext(): void {
    this.#next?.timer.cancel();
    this.#next = null;
  }

  #warn(message: string, error: unknown): void {
    this.#parts.log.warn(message, { error: errorText(error) });
  }
}
