/**
 * A session's attributes as records, moves and exports carry them. The session's mount point is one
 * more entry there. An older version takes it for a claim of the client, and drops it at a CONNECT.
 */
import { Attributes, type StoredAttributes } from '../attributes/attributes.ts';
import type { Session } from './session.ts';
import type { SessionTable } from './session-table.ts';

/** No real attribute has a control character in its path. */
const mountPointPath = '\0mountPoint';

/** @returns JSON, or '' for a session without attributes and mount point */
export function storedAttributes(session: Session): string {
  const entries = session.context.attributes.of(session)?.toStored() ?? [];
  if (session.tenant) entries.push([mountPointPath, session.tenant.mountPoint, 'client']);
  return entries.length === 0 ? '' : JSON.stringify(entries);
}

/** Replaces a session's attributes and mount point with the result of {@link storedAttributes}. */
export function restoreAttributes(sessions: SessionTable, session: Session, json: string): void {
  const entries: StoredAttributes = json === '' ? [] : JSON.parse(json);
  sessions.mount(session, entries.find(([path]) => path === mountPointPath)?.[1] ?? '');
  const real = entries.filter(([path]) => path !== mountPointPath);
  session.context.attributes.set(
    session,
    real.length === 0 ? undefined : Attributes.fromStored(real),
  );
}
