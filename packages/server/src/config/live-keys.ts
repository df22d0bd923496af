/** The configuration keys that a reload applies. All others need a restart. */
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

/** The parts of the configuration that enable authentication or authorization. */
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
 * Whether a key can change without a restart.
 *
 * @param path such as `limits.inflightMax` or `listeners.0.port`
 * @param inUse the running configuration; rules and authenticators can change only if it already
 * has a rule or an authenticator
 */
export function isLiveKey(path: string, inUse: Access): boolean {
  const [table, key] = path.split('.');
  if (table === 'limits') return !(fixedLimits as readonly string[]).includes(key);
  if (table === 'admin') return key === 'users' || key === 'tokens';
  if (table === 'acl' || table === 'authenticators') return hasSecurity(inUse);
  return liveTables.has(table) || path === 'log.level';
}
