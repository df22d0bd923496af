/**
 * Counts what a repair has saved, as the operator knows it. Sessions that the broker keeps for
 * itself are left out, and a user or a backlog's message that is stored twice counts once.
 */
import {
  type ArchivedChunk,
  type ArchiveRecord,
  backlogName,
  homeOwner,
  readerKey,
} from '@godwit/broker';

export type SavedRecord = ArchiveRecord | ArchivedChunk;

const backlogPattern = /^(flow|stream|queue|dead)-/;

export class SavedCounter {
  readonly #counts: Record<string, number>;
  /** The bans, users and settings that are counted. Every home has a copy of each. */
  readonly #rows: Set<string> = new Set();
  /** The client identifiers of the sessions that the broker keeps for readers and other homes. */
  readonly #ownSessions: Set<string> = new Set();
  /** The name of each reader's backlog, by the client identifier of the reader's session. */
  readonly #backlogs: Map<string, string> = new Map();
  /**
   * For each backlog, the numbers of its messages that were found in the accept log. The backlog's
   * own files may hold the same messages, which must not count again.
   */
  readonly #logged: Map<string, { first: number; end: number }[]> = new Map();

  /** @param counts the object in which the counter keeps a number for each kind of record */
  constructor(counts: Record<string, number>) {
    this.#counts = counts;
  }

  /** Counts a saved record. For each home, add the sessions first, then the messages, then the chunks. */
  add(record: SavedRecord): void {
    if (record.kind === 'chunk') this.#addChunk(record);
    else if (record.kind === 'message') {
      for (const { clientId, number } of record.targets) this.#addLogged(clientId, number);
      if (record.targets.some(({ clientId }) => !this.#backlogs.has(clientId)))
        this.#count('message');
    } else if (record.kind === 'session' && record.owner?.startsWith('\0')) {
      const { clientId, owner } = record;
      this.#ownSessions.add(clientId);
      if (owner !== homeOwner) this.#backlogs.set(clientId, backlogName(readerKey(clientId)));
    } else if ('key' in record) {
      const row = `${record.kind} ${record.key}`;
      if (!this.#rows.has(row)) this.#count(record.kind);
      this.#rows.add(row);
    } else if (record.kind !== 'subscription' || !this.#ownSessions.has(record.clientId))
      this.#count(record.kind);
  }

  #addLogged(clientId: string, number: number): void {
    const backlog = this.#backlogs.get(clientId);
    if (backlog === undefined || !backlogPattern.test(backlog)) return;
    const ranges = this.#logged.get(backlog) ?? [];
    this.#logged.set(backlog, ranges);
    const last = ranges.at(-1);
    if (last?.end === number) last.end += 1;
    else ranges.push({ first: number, end: number + 1 });
    this.#count('backlog');
  }

  #addChunk({ stream, first, count }: ArchivedChunk): void {
    this.#count('chunk');
    if (!backlogPattern.test(stream)) return;
    let added = count;
    for (const range of this.#logged.get(stream) ?? [])
      added -= Math.max(0, Math.min(range.end, first + count) - Math.max(range.first, first));
    this.#count('backlog', added);
  }

  #count(kind: string, added = 1): void {
    this.#counts[kind] = (this.#counts[kind] ?? 0) + added;
  }
}
