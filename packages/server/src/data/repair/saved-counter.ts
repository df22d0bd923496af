/**
 * Counts the records that a repair has saved, as the operator knows them. Sessions that the broker
 * keeps for itself are left out, and a user that several homes have stored counts once.
 */

import { isInternalOwner } from '@godwit/broker/internal';
import { eventsStream } from '../event-store.ts';
import { isReader, type SavedRecord } from './saved-backlogs.ts';

export class SavedCounter {
  readonly #counts: Record<string, number>;
  /** The bans, users and settings that are counted. Every home has a copy of each. */
  readonly #rows: Set<string> = new Set();
  /** The client identifiers of the sessions that the broker keeps for readers and other homes. */
  readonly #ownSessions: Set<string> = new Set();
  /** The client identifiers of the sessions of streams, queues and flows. */
  readonly #readers: Set<string> = new Set();

  /** @param counts the object in which the counter keeps a number for each kind of record */
  constructor(counts: Record<string, number>) {
    this.#counts = counts;
  }

  /** Counts a saved record. A session must be added before its subscriptions and messages. */
  add(record: SavedRecord): void {
    if (record.kind === 'chunk' && record.stream === eventsStream) return;
    if (record.kind === 'message') {
      if (record.targets.some(({ clientId }) => !this.#readers.has(clientId)))
        this.#count('message');
    } else if (record.kind === 'session' && isInternalOwner(record.owner)) {
      this.#ownSessions.add(record.clientId);
      if (isReader(record.owner)) this.#readers.add(record.clientId);
    } else if ('key' in record) {
      const row = `${record.kind} ${record.key}`;
      if (!this.#rows.has(row)) this.#count(record.kind);
      this.#rows.add(row);
    } else if (record.kind !== 'subscription' || !this.#ownSessions.has(record.clientId))
      this.#count(record.kind);
  }

  #count(kind: string): void {
    this.#counts[kind] = (this.#counts[kind] ?? 0) + 1;
  }
}
