/** Which keys of the configuration a running server takes over; the others need a restart. */
import { fixedLimits } from '@godwit/broker';
import type { Config } from './config.ts';

const liveTables = new Set(['listeners', 'bans', 'sys', 'shutdown', 'remotes', 'flows']);

/** What says whether somebody decides about clients. */
type Access = Pick<Config, 'acl' | 'authenticators'>;

/** Whether there are authenticators or rules. */
export function hasSecurity({ acl, authenticators }: Access): boolean {
  const hasRules = acl.file !== undefined || acl.mosquittoFile !== undefined;
  return authenticators.length > 0 || hasRules;
}

/**
 * @param path as `limits.inflightMax`, `listeners.0.port`
 * @param inUse what the server runs on: other rules and authenticators are for those who have some of either
 */
export function isLiveKey(path: string, inUse: Access): boolean {
  const [table, key] = path.split('.');
  if (table === 'limits') return !(fixedLimits as readonly string[]).includes(key);
  if (table === 'acl' || table === 'authenticators') return hasSecurity(inUse);
  return liveTables.has(table) || path === 'log.level';
}
