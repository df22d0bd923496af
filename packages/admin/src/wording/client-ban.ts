/** Finds the ban that a report on one client names. */
import type { Ban, BanKind } from '@godwit/broker';

/**
 * The longest ban of a client's identifier, user or address; null without one.
 * @param mountPoint the client's tenant; undefined if that is unknown
 * @param search lists the bans whose value contains a text
 */
export async function longestBan(
  names: Readonly<Record<BanKind, string | null | undefined>>,
  mountPoint: string | undefined,
  search: (text: string) => Promise<{ readonly items: readonly Ban[] }>,
): Promise<Ban | null> {
  const lists = await Promise.all(
    Object.entries(names).map(async ([kind, name]) => {
      const bans = name ? (await search(name)).items : [];
      return bans.filter(ban => ban.kind === kind && ban.value === name);
    }),
  );
  const endOf = (ban: Ban): number => ban.expiresAtMs ?? Number.MAX_SAFE_INTEGER;
  const applies = (ban: Ban): boolean =>
    ban.mountPoint === undefined || ban.mountPoint === (mountPoint ?? ban.mountPoint);
  return (
    lists
      .flat()
      .filter(applies)
      .sort((a, b) => endOf(b) - endOf(a))[0] ?? null
  );
}
