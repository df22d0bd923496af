/**
 * Records who did what, and the outcome. Entries go to the log, and the most recent ones are kept in
 * the data directory. Changes have a shelf of their own, so that a flood of failed sign-ins, of
 * refused requests or of messages cannot push them out.
 */

import { Serializer } from '@godwit/runtime';
import { waitAtMost } from '@godwit/runtime/internal';
import type { AdminSystem } from '../admin-system.ts';
import type { AuditChange, AuditEntry } from '../audit-entry.ts';
import { AuditShelf } from './audit-shelf.ts';

const mebibyte = 1024 * 1024;
/** A list of changes above this size continues in another entry. */
const changesBytesMax = mebibyte / 4;
/** Details above this size are left out. */
const detailsBytesMax = mebibyte / 4;
/** A request waits this long for its entry to be stored, so that a stalled disk blocks nobody. */
const waitMs = 2000;

export class AuditLog {
  readonly #system: AdminSystem;
  readonly #changes = new AuditShelf('audit', 16 * mebibyte);
  readonly #others = new AuditShelf('audit-other', 4 * mebibyte);
  readonly #turns = new Serializer();
  /** The write that waits for its turn; null if none waits. */
  #nextWrite: Promise<void> | null = null;
  #lastNumber = 0;
  #isRead = false;
  #isFailing = false;

  constructor(system: AdminSystem) {
    this.#system = system;
    system.onFileChanges?.(changes => {
      if (changes.length === 0) return;
      const entry = { who: '(file)', address: '', method: 'RELOAD', path: '', status: 200 };
      void this.add({ ...entry, details: {}, changes }, true);
    });
  }

  /**
   * @param isChange the request has changed something that lasts
   * @returns resolves when the entry is stored, when storing has failed, or after two seconds
   */
  async add(given: Omit<AuditEntry, 'time'>, isChange = false): Promise<void> {
    const time = new Date(this.#system.clock.wallMs()).toISOString();
    const { details: all, changes = [], ...fields } = given;
    this.#system.audit('admin', { ...fields, ...all });
    const details = sizeOf(all) > detailsBytesMax ? { isTooLarge: true } : all;
    const shelf = isChange ? this.#changes : this.#others;
    let count = 0;
    for (const part of partsOf(changes)) {
      if (count > 0) {
        // A whole fleet's changes would hold up all clients.
        void this.stored();
        await new Promise<void>(next => this.#system.clock.defer(next));
      }
      count += 1;
      this.#lastNumber += 1;
      const entry = { time, ...fields, details: count === 1 ? details : { part: count } };
      shelf.add(this.#lastNumber, part.length === 0 ? entry : { ...entry, changes: part });
    }
    return this.stored();
  }

  /** The newest first. */
  async entries(): Promise<AuditEntry[]> {
    if (!this.#isRead) await this.stored();
    return [...this.#changes.entries, ...this.#others.entries]
      .sort((a, b) => b.number - a.number)
      .map(({ entry }) => entry);
  }

  /** Resolves when all entries are stored, when storing has failed, or after two seconds. */
  stored(): Promise<void> {
    if (!this.#system.auditStreams) return Promise.resolve();
    this.#nextWrite ??= this.#turns.run(() => {
      this.#nextWrite = null;
      return this.#write();
    });
    return waitAtMost(this.#system.clock, waitMs, this.#nextWrite);
  }

  close(): void {
    this.#system.onFileChanges?.(null);
  }

  async #write(): Promise<void> {
    try {
      if (!this.#isRead) await this.#read();
      await this.#changes.store();
      await this.#others.store();
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing)
        this.#system.audit('the audit log cannot be stored', { error: `${error}` });
      this.#isFailing = true;
    }
  }

  async #read(): Promise<void> {
    const streams = this.#system.auditStreams!;
    const [changes, others] = [await this.#changes.read(streams), await this.#others.read(streams)];
    const shift = Math.max(changes.at(-1)?.number ?? 0, others.at(-1)?.number ?? 0);
    this.#changes.prepend(changes, shift);
    this.#others.prepend(others, shift);
    this.#lastNumber += shift;
    this.#isRead = true;
  }
}

/** Cuts a list of changes into at least one part. */
function* partsOf(changes: readonly AuditChange[]): Generator<AuditChange[], void, undefined> {
  let part: AuditChange[] = [];
  let bytes = 0;
  for (const change of changes) {
    if (bytes > changesBytesMax) {
      yield part;
      [part, bytes] = [[], 0];
    }
    part.push(change);
    bytes += sizeOf(change);
  }
  yield part;
}

function sizeOf(value: object): number {
  return Buffer.byteLength(JSON.stringify(value));
}
