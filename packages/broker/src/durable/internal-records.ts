/**
 * The stored sessions that have no client: those of readers, other homes and balanced groups. As
 * sessions, they share recovery, export and replication. They are kept out of the session table, so
 * nothing that deals with clients meets them. See docs/internals/stored-messages.md.
 */
import { neverExpires, type Session } from '../session/session.ts';
import type { SessionTable } from '../session/session-table.ts';
import type { Durability } from './durability.ts';
import { type DurableSession, durableOf } from './durable-session.ts';

interface RecordContext {
  readonly sessions: SessionTable;
  readonly durability: Durability | null;
}

/**
 * Resolves once the record is durable; with null if the disk is full.
 * @param onBegun gets the session before it is durable
 */
export async function createInternalRecord(
  context: RecordContext,
  owner: string,
  clientId: string,
  onBegun?: (session: Session) => void,
): Promise<DurableSession | null> {
  const { sessions, durability } = context;
  const session = sessions.create(clientId, neverExpires);
  sessions.give(session, owner);
  sessions.reserve(session);
  durability!.begin(session);
  onBegun?.(session);
  await durability!.save(session);
  const durable = durableOf(session)!;
  if (durable.isRecorded) return durable;
  if (!durable.isOver) removeInternalRecord(context, session);
  return null;
}

export function removeInternalRecord(
  { sessions, durability }: RecordContext,
  session: Session,
): void {
  durability!.end(session, false);
  sessions.reserved.delete(session.clientId);
}
