/** Builds a session store on a table. All adapters share this code. */

import type { MqttError } from '../errors.ts';
import type { SessionStore, StoredSession, StoreOwner } from '../journal/journal.ts';
import { readSession } from './session-records.ts';
import type { StoreTable } from './store-table.ts';
import { storeFailed, TableJournal } from './table-journal.ts';

/**
 * Turns your own table into a `session.store`. Test the table with `@godwit/client/store-contract`.
 *
 * ```ts
 * const client = createClient(url, { session: { store: tableStore(new RedisTable('meter-7')) } });
 * ```
 */
export function tableStore(table: StoreTable): SessionStore {
  return { open: (session, onFailure) => open(table, session, onFailure) };
}

async function open(
  table: StoreTable,
  session: StoreOwner,
  onFailure: (error: MqttError) => void,
): Promise<StoredSession> {
  let entries: Awaited<ReturnType<StoreTable['open']>>;
  try {
    entries = await table.open();
  } catch (error) {
    throw storeFailed(error);
  }
  try {
    const { clock, connect } = session;
    const { clientId, messages, inbound } = readSession(entries, clock);
    if (clientId && connect.clientId && clientId !== connect.clientId) {
      throw new RangeError(
        `it holds the session of ${clientId}; use that clientId or another store`,
      );
    }
    const last = messages.at(-1)?.sequence ?? 0;
    session.journal = new TableJournal(table, clock, clientId, last, onFailure);
    if (clientId !== undefined) session.resumeAs(clientId);
    return { isKnown: clientId !== undefined, messages, inbound };
  } catch (error) {
    await table.close();
    throw storeFailed(error);
  }
}
