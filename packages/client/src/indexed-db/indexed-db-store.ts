/** The session store of a page or a worker in a browser. */
import type { SessionStore } from '../journal/journal.ts';
import { tableStore } from '../store/table-store.ts';
import type { IdbFactory, LockManager } from './indexed-db.ts';
import { IndexedDbTable } from './indexed-db-table.ts';

/**
 * Stores one client's session in the database `name`, which is created if necessary. While it is
 * open, no other page or worker of the origin can open it.
 *
 * ```ts
 * const client = createClient('wss://broker.example/mqtt', {
 *   session: { expiryMs: 'never', store: indexedDbStore('meter-7') },
 * });
 * ```
 * @throws TypeError without IndexedDB and Web Locks; browsers have both on `https:` and localhost
 */
export function indexedDbStore(name: string): SessionStore {
  const { indexedDB, navigator } = globalThis as {
    indexedDB?: IdbFactory;
    navigator?: { locks?: LockManager };
  };
  if (indexedDB === undefined || navigator?.locks === undefined) {
    throw new TypeError(
      'a store needs IndexedDB and Web Locks, which browsers offer on https and localhost',
    );
  }
  return tableStore(new IndexedDbTable(name, indexedDB, navigator.locks));
}
