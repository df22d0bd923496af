/** Applies the bans of a reloaded configuration, and keeps bans from other sources. */
import type { BanRequest, Broker } from '@godwit/broker';

/** Rejects with a RangeError if there are too many bans. */
export async function changeBans(
  broker: Broker,
  before: readonly BanRequest[],
  now: readonly BanRequest[],
): Promise<void> {
  const textOf = (ban: BanRequest): string => JSON.stringify(ban);
  const [old, wanted] = [new Set(before.map(textOf)), new Set(now.map(textOf))];
  for (const ban of before) if (!wanted.has(textOf(ban))) await broker.unban(ban.kind, ban.value);
  broker.banAll(now.filter(ban => !old.has(textOf(ban))));
}
