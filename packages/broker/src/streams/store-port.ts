/**
 * What any home asks of the stream store, which runs on one home and holds the streams and work queues. The
 * stream store's own subscribers use the same calls, without a link in between.
 */
import type { ReadBatch } from '../reader/reader.ts';

/** A reader's place in a stream. */
export interface Position {
  /** Tells the stream from an earlier one of the same name; 0 until the reader has met it. */
  readonly streamId: number;
  /** The offset of the last message that the reader has passed. */
  readonly after: number;
  /** If not 0, the reader has yet to find the first message of this time or later. */
  readonly fromMs: number;
}

/** Consecutive messages of a stream. */
export interface Page extends Pick<ReadBatch, 'bytes' | 'ends' | 'timesMs'> {
  readonly streamId: number;
  /** The stream's present filter. A home of an older version sends none. */
  readonly filter?: string | undefined;
  /** The offset of the first message. */
  readonly first: number;
  /** Messages between the reader's position and `first` that retention has deleted. */
  readonly skipped: number;
}

/** For each stream, the number of a home's readers and the offset that the slowest has passed. */
export type ReaderReport = readonly (readonly [name: string, readers: number, after: number])[];

/** One attempt at a job. */
export interface Attempt {
  /** The worker's number on its home. */
  readonly worker: number;
  /** Tells the queue from an earlier one of the same name. */
  readonly queueId: number;
  /** The job's number in the queue. */
  readonly number: number;
  /** 1 for the first attempt. */
  readonly attempt: number;
}

export interface Offer extends Attempt {
  /** What is left of the job's Message Expiry Interval; null if it has none. */
  readonly expirySeconds: number | null;
  readonly packet: Uint8Array;
}

/**
 * `withheld`: the worker may not receive the job. `returned`: it was never sent. Neither counts as
 * an attempt.
 */
export type Result = 'done' | 'withheld' | 'returned' | { readonly failure: string };

export type WorkerEvent =
  /** A worker begins, or changes its window. `load` counts unanswered jobs of earlier links. */
  | { kind: 'join'; worker: number; queue: string; window: number; load: number }
  /** A worker's connection has ended. Of its unanswered jobs, only those in `sent` have failed. */
  | { kind: 'leave'; worker: number; sent: readonly number[] }
  | ({ kind: 'answer'; queue: string; result: Result } & Attempt);

/** All calls reject while the stream store cannot be reached, or does not have the stream. */
export interface StorePort {
  /** The position after the newest message. */
  latest(name: string): Promise<Position>;
  /** Waits for the messages after a position. Null if none came for some seconds. */
  read(name: string, position: Position): Promise<Page | null>;
  report(report: ReaderReport): Promise<void>;
  /**
   * Passes on what the asking home's workers did.
   * @param link a number that the home changes after any failed call, when its workers join anew
   * @param isFirst this is the link's first call; later ones reject if the stream store has lost the link
   */
  tell(link: number, isFirst: boolean, events: readonly WorkerEvent[]): Promise<void>;
  /** Waits for jobs for the asking home's workers. Empty if none came for some seconds. */
  pull(link: number): Promise<Offer[]>;
}
