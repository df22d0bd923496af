/** Whose a session is: the user who began it, as far as somebody vouched for that user's name. */
import type { ClientInfo, Welcome } from '../hooks/hook-types.ts';

export interface Owned {
  /** The authenticated user name; null for an anonymous session. */
  readonly owner: string | null;
}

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
export function accountName({ owner }: Owned, { remoteAddress }: ClientInfo): string {
  return owner ?? remoteAddress;
}

/** What nobody proved to be theirs is anybody's, so that who proves a name keeps the session. */
export function mayTakeOver(
  session: Owned | undefined,
  username: string | null,
  policy: SessionTakeover,
): boolean {
  const owner = session?.owner ?? null;
  return owner === null || owner === username || policy === 'any-user';
}
