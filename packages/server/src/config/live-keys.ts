/** Which keys of the configuration a running server takes over; the others need a restart. */
import { fixedLimits } from '@godwit/broker';
import type { Config, ListenerConfig } from './config.ts';

const liveTables = new Set([
  'listeners',
  'bans',
  'sys',
  'shutdown',
  'remotes',
  'flows',
  'clientLimits',
]);

/** What says whether somebody decides about clients. */
export type Access = Pick<Config, 'acl' | 'authenticators'> & Partial<Pick<Config, 'listeners'>>;

/** Whether a listener overrides who may connect or what they may do. */
export function hasOwnAccess(listener: ListenerConfig): boolean {
  return (listener.allowAnonymous ?? listener.aclFile ?? listener.mosquittoAclFile) !== undefined;
}

/** Whether there are authenticators or rules. */
export function hasSecurity({ acl, authenticators, listeners = [] }: Access): boolean {
  const hasRules = acl.file !== undefined || acl.mosquittoFile !== undefined;
  return authenticators.length > 0 || hasRules || listeners.some(hasOwnAccess);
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
