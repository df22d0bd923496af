/**
 * Keeps wills on disk so that each is published exactly once. The table of wills and the accept log
 * are not written atomically. So the entry that publishes a will carries the will's id, and stays in
 * the log until the will's record is gone. Recovery ignores a record whose id it finds in the log.
 */
import type { AcceptLog, Engine, Table } from '@godwit/storage';
import { readWill, spareWillKey, writeWill } from '../../format/will-record.ts';
import type { LiveWillRecord, WillRecord } from '../../session/will.ts';

export class WillStore {
  readonly #table: Table;
  readonly #log: AcceptLog;
  /** Table keys of unpublished wills, by id. */
  readonly #keys = new Map<number, string>();
  /** Keys that a new will must not overwrite. */
  readonly #usedKeys = new Set<string>();
  /** The latest record of each will whose write is pending or was refused, by id. */
  readonly #unsaved = new Map<number, LiveWillRecord>();
  #lastId = 0;
  #lastPut: Promise<void> | undefined;

  constructor({ wills, accepts }: Pick<Engine, 'wills' | 'accepts'>) {
    this.#table = wills;
    this.#log = accepts;
  }

  /**
   * Loads the unpublished wills, oldest first, and removes the records of published wills.
   * @param published log positions by will id; each entry has one holder for this store
   */
  async load(published: ReadonlyMap<number, number>): Promise<[id: number, record: WillRecord][]> {
    const rows: [key: string, record: WillRecord][] = [];
    for await (const { key, bytes } of this.#table.load()) rows.push([key, readWill(bytes)]);
    for (const id of published.keys()) this.#lastId = Math.max(this.#lastId, id);
    for (const [key, { origin }] of rows) {
      const spareId = key.startsWith('\0') ? Number(key.slice(1)) : 0;
      this.#lastId = Math.max(this.#lastId, origin?.id ?? 0, spareId);
    }
    const wills = rows.map(([key, record]): [number, WillRecord] => {
      const id = record.origin?.id ?? this.#nextId();
      this.#claim(id, key);
      return [id, record];
    });
    for (const [id, at] of published) this.#erase(this.#forget(id), at);
    return wills.filter(([id]) => !published.has(id)).sort(([a], [b]) => a - b);
  }

  /** Reserves a key for a new will of the client. @returns the will's id */
  add(clientId: string): number {
    const id = this.#nextId();
    this.#claim(id, this.#usedKeys.has(clientId) ? spareWillKey(id) : clientId);
    return id;
  }

  /**
   * Writes a will's record. If the disk is full, {@link retry} writes it later.
   * @param canJoin the record may wait a few milliseconds for another write, or for the next autosave
   */
  put(record: LiveWillRecord, canJoin = false): void {
    const { id } = record.origin;
    this.#unsaved.set(id, record);
    const written = this.#write(this.#keys.get(id)!, writeWill(record), canJoin).then(
      () => {
        if (this.#unsaved.get(id) === record) this.#unsaved.delete(id);
      },
      () => {},
    );
    if (!(canJoin && this.#log.autosaves)) this.#lastPut = written;
  }

  /** Waits for the latest {@link put}. @returns whether the will's record is durable */
  async saved(id: number): Promise<boolean> {
    const record = this.#unsaved.get(id);
    if (record !== undefined && this.#log.autosaves) this.put(record);
    await this.#lastPut;
    return !this.#unsaved.has(id);
  }

  /** Writes the records that found no room. */
  retry(): void {
    for (const record of this.#unsaved.values()) this.put(record);
  }

  /** Removes a will's record once the log entry at `at`, which publishes it, is durable. */
  offered(id: number, at: number): void {
    const key = this.#forget(id);
    this.#log.settle(() => this.#erase(key, at));
  }

  /** Removes a will that was discarded or needed no log entry. Does nothing after {@link offered}. */
  remove(id: number, canJoin = false): void {
    this.#erase(this.#forget(id), 0, canJoin);
  }

  #nextId(): number {
    this.#lastId += 1;
    return this.#lastId;
  }

  #claim(id: number, key: string): void {
    this.#keys.set(id, key);
    this.#usedKeys.add(key);
  }

  #forget(id: number): string | undefined {
    const key = this.#keys.get(id);
    this.#keys.delete(id);
    this.#unsaved.delete(id);
    return key;
  }

  /** Removes the record, if there is one, and then releases the log entry, if `at` is not 0. */
  #erase(key: string | undefined, at: number, canJoin = false): void {
    const release = (): void => {
      if (at !== 0) this.#log.release(at);
    };
    if (key === undefined) release();
    else {
      this.#usedKeys.delete(key);
      // A removal fails only when the engine has stopped. The next run then finds the entry.
      this.#write(key, null, canJoin).then(release, () => {});
    }
  }

  #write(key: string, bytes: Uint8Array | null, canJoin: boolean): Promise<void> {
    const canWait = canJoin && this.#log.autosaves === true;
    return this.#table.put(key, bytes, canWait, canJoin && !canWait);
  }
}
