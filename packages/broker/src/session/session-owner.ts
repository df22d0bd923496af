/** Whose a session is: the user who began it, as far as somebody vouched for that user's name. */
import type { ClientInfo, Welcome } from '../hooks/hooks.ts';
import type { Session } from './session.ts';

/** Who may go on with the session of a client identifier, or begin it anew. */
export const sessionTakeovers = ['same-user', 'any-user'] as const;
export type SessionTakeover = (typeof sessionTakeovers)[number];

/** The user name that was proved; null where none was. */
export function provedName(
  { username = '' }: ClientInfo,
  { isAnonymous = false }: Pick<Welcome, 'isAnonymous'>,
): string | null {
  return isAnonymous || username === '' ? null : username;
}

/**
 * For whom counts what the client of a session leaves with the broker: a name that it cannot change by
 * connecting again.
 */
export function accountName({ owner }: Session, { remoteAddress }: ClientInfo): string {
  return owner ?? remoteAddress;
}

/** What nobody proved to be theirs is anybody's, so that who proves a name keeps the session. */
export function mayTakeOver(
  session: Session | undefined,
  username: string | null,
  policy: SessionTakeover,
): boolean {
  const owner = session?.owner ?? null;
  return owner === null || owner === username || policy === 'any-user';
}
