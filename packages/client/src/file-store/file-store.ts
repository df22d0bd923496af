/** The session store of a program on Node. */
import { systemRandom } from '@godwit/runtime';
import type { SessionStore } from '../journal/journal.ts';

/**
 * Stores one client's session in `directory`, which is created if necessary. The data survives a
 * crash or power cut. A second process cannot open the store.
 *
 * ```ts
 * const client = createClient('mqtt://127.0.0.1', {
 *   clientId: 'meter-7',
 *   session: { expiryMs: 'never', store: fileStore('./meter-7') },
 * });
 * ```
 */
export function fileStore(directory: string): SessionStore {
  return {
    async open(session, onFailure) {
      // Loaded on demand, because most programs have no store.
      const [{ tableStore }, { FileTable }] = await Promise.all([
        import('../store/table-store.ts'),
        import('./file-table.ts'),
      ]);
      return tableStore(new FileTable(directory, systemRandom)).open(session, onFailure);
    },
  };
}
