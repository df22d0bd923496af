/**
 * Finds the changes that would shut somebody out but need a restart. A reload with such a change
 * fails, because its caller would otherwise rely on a protection that is not in force.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Config } from '../config/config.ts';
import type { ConfigIssue } from '../config/config-error.ts';
import { isLoopback } from '../loopback.ts';

export function fixedProtections(inUse: Config, wanted: Config): ConfigIssue[] {
  const [admin, next] = [inUse.admin, wanted.admin];
  const isAdminOpen = admin.port !== undefined;
  const isTightened = {
    'auth.sessionTakeover':
      inUse.auth.sessionTakeover === 'any-user' && wanted.auth.sessionTakeover !== 'any-user',
    'admin.port': isAdminOpen && next.port === undefined,
    'admin.host': isAdminOpen && !isLoopback(admin.host) && next.host !== admin.host,
    // Rules can go by attributes, so a changed or removed attribute may take a right away.
    attributes: inUse.attributes.some(
      old => !wanted.attributes.some(one => isDeepStrictEqual(old, one)),
    ),
  };
  const message = 'this change restricts access and needs a restart, so nothing was reloaded';
  return Object.entries(isTightened).flatMap(([place, is]) => (is ? [{ place, message }] : []));
}
