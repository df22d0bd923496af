/** A key-value table that can be copied from home to home. Its values are JSON. */

export type TableEntry<T = unknown> = readonly [key: string, value: T | null];

export interface SharedTable<T = unknown> {
  /** A partial copy would be wrong, so all entries are written in one call. */
  readonly isAtomic?: boolean;
  /** @param buckets lists only the keys of these buckets; given only to a table with `digests` */
  keys(buckets?: ReadonlySet<number>): Iterable<string>;
  /** The digest of each bucket of keys. A bucket with the same digest on both homes is not copied. */
  digests?(): readonly string[];
  read(key: string): T | null;
  /** Stores the entries that differ. Null removes a key. */
  write(entries: readonly TableEntry<T>[]): Promise<void>;
  /** Calls `listener` with the key of each changed entry from now on. */
  watch(listener: (key: string) => void): void;
}
