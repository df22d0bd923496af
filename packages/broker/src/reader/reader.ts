/** The public face of readers: durable queues that a program inside the broker consumes in batches. */
import type { MessageInit } from '../message/encode-message.ts';

export interface ReaderBounds {
  /**
   * Upper bound on waiting messages, in bytes; each counts as its packet plus 10. Default: 1 GiB.
   * With `drop-newest` on a local disk, the default is the reader's share of the disk if that is more.
   */
  readonly bytesMax: number;
  /**
   * What happens at `bytesMax`; `drop-newest` by default. The reader then misses new messages, and an
   * MQTT 5 publisher gets 0x97 if nobody else takes its message. With `refuse`, MQTT 5 publishers always
   * get 0x97, older publishers wait, and the reader misses QoS 0 messages.
   */
  readonly whenFull: 'drop-newest' | 'drop-oldest' | 'refuse';
}

export interface ReaderOptions extends Partial<ReaderBounds> {
  /** Topic filters, none of them shared. A message that matches several is read once. */
  readonly filters: readonly string[];
  /**
   * Divides a reader with one filter among the homes of a mesh. An `other` part gets the messages
   * that are published on its own home. The reader of the same name on one home is the `first` part,
   * and gets every message that no other part has taken. All homes must know data format 8.
   */
  readonly part?: 'first' | 'other' | undefined;
}

/**
 * How a reader keeps one message.
 *
 * - `sync`: on the disk, before the message can be read. This is the default.
 * - `save`: on the disk, but a published message with QoS 0 shares a later sync.
 * - `memory`: in memory, so the end of the broker loses it. Beyond 4 MiB, this counts as `sync`.
 * - `skip`: not at all.
 */
export type Keeping = 'sync' | 'save' | 'memory' | 'skip';

/** Messages in order. The arrays are the caller's and can be transferred to another thread. */
export interface ReadBatch {
  /** PUBLISH packets of MQTT 5, back to back; `ends[i]` is the end of packet i. */
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly ends: Uint32Array<ArrayBuffer>;
  /** The number of each message. Numbers grow, and may have gaps. */
  readonly numbers: Float64Array<ArrayBuffer>;
  /** The wall time at which each message arrived. */
  readonly timesMs: Float64Array<ArrayBuffer>;
}

export interface ReaderStats {
  /** Messages that are not done, whether or not they were read. */
  readonly waitingMessages: number;
  /** The bytes that count against `bytesMax`. */
  readonly waitingBytes: number;
  /** The waiting messages that have moved to the reader's own log, where they take no memory. */
  readonly backlogMessages: number;
  /** Messages lost at a bound since the broker started. */
  readonly dropped: number;
  /** All messages up to this number are done or dropped. */
  readonly doneUpTo: number;
  /** The number of the newest message that can be read; 0 if there never was one. */
  readonly lastNumber: number;
}

/**
 * The messages that wait for one consumer, oldest first.
 *
 * @example
 * const reader = broker.reader('archive');
 * for (let batch; (batch = await reader.read(1000, 1_000_000)); ) {
 *   await save(batch);
 *   reader.done(batch.numbers.at(-1)!);
 * }
 */
export interface Reader {
  readonly stats: ReaderStats;
  /** The bounds in force, with the defaults filled in. */
  readonly bounds: ReaderBounds;
  /** Chooses how to keep each published message. A crash may give out the numbers of `memory` again. */
  keeping?: ((message: Pick<MessageInit, 'qos' | 'retain'>) => Keeping) | undefined;
  /** The broker remembers the deletions of retained values that this reader gets; see `Inspector.eachDeletion`. */
  notesDeletions?: boolean | undefined;
  /** Makes the messages that wait for a shared sync readable. */
  flush?(): Promise<void>;
  /** Makes the readable messages durable that are only in memory. Rejects with `EngineError`. */
  save?(): Promise<void>;
  /**
   * Waits for the next messages. A message above `bytesMax` comes alone.
   * @returns null after {@link close}, or when `signal` aborts. Rejects with `EngineError`.
   */
  read(messagesMax: number, bytesMax: number, signal?: AbortSignal): Promise<ReadBatch | null>;
  /** Reads waiting messages numbered above `after` without consuming them. Null if there is none. */
  peek?(after: number, messagesMax: number, bytesMax: number): Promise<ReadBatch | null> | null;
  /** Releases all messages up to `number`. A crash may bring back those released just before it. */
  done(number: number): void;
  /** Continues with the first message that is not done. */
  again(): void;
  /** The arrival time of the oldest waiting message; null if none waits. */
  oldestTimeMs(): Promise<number | null>;
  /**
   * The milliseconds to add to the arrival time of a waiting message, or without `number` to the
   * present time, to get a time that does not jump when the system's clock is set.
   */
  leadMs(number?: number): number;
  /**
   * Queues messages for this reader alone. Stops at the first one for which there is no room.
   * @param usesKeeping {@link keeping} applies to these messages too
   * @returns how many were taken, once they are durable or kept as `keeping` says
   */
  add(messages: readonly MessageInit[], usesKeeping?: boolean): Promise<number>;
  /**
   * Counts `bytes` that the consumer keeps elsewhere against `bytesMax`, in place of the last value.
   * They leave less room for `add` and for `whenFull: 'refuse'`, but never make the reader drop.
   */
  reserve(bytes: number): void;
  /** Ends reading for this run of the broker. Messages still queue up for the next run. */
  close(): void;
}

/** The readers of a running broker. Changes take effect in the order of the calls. */
export interface Readers {
  /** All readers. A stored reader that no options name keeps its messages and takes no new ones. */
  readonly names: readonly string[];
  /**
   * Creates a reader or changes its filters and bounds. Name it in `BrokerOptions.readers` at the
   * next start. Rejects with RangeError for a bad name or option, and with `EngineError`.
   *
   * @param name a lower-case letter, then up to 31 lower-case letters, digits, `_` and `-`
   */
  set(name: string, options: ReaderOptions): Promise<Reader>;
  /** Removes a reader and its messages for good. @returns false if there is no such reader */
  remove(name: string): Promise<boolean>;
}
