/** The interface of a store adapter: bytes by numeric key, written in batches. Types only. */

/** Values by key; null removes the key. Keys are integers from 0 to 2^53-1. */
export type StoreChanges = ReadonlyMap<number, Uint8Array | null>;

/** One session's table. Calls never overlap. */
export interface StoreTable {
  /**
   * Opens the table exclusively and returns all entries by ascending key.
   * @throws if the table is in use, damaged or unreachable
   */
  open(): Promise<readonly (readonly [key: number, value: Uint8Array])[]>;
  /**
   * Applies a batch atomically. Once the promise resolves, the batch must survive a crash, and the
   * table must hold no reference to the values.
   * @throws if the batch cannot be stored; later batches then fail too
   */
  write(changes: StoreChanges): Promise<void>;
  /** Releases the table. */
  close(): Promise<void>;
}
