/** Lists what a user may do, and where each right comes from. */
import type { UserRights } from '@godwit/admin';
import type { ConnectRequest } from '@godwit/broker';
import { namedClient } from './assumed-client.ts';
import type { Security } from './security.ts';

export function userRights(security: Security, request: ConnectRequest): UserRights {
  const client = namedClient(security, { client: request });
  const acl = security.authorizerOf(client).resolve(client);
  const items = (acl?.rules() ?? []).map(({ rule, topics }) => {
    const { place, isDeny, actions, qosMax, retain, shared, group = [] } = rule;
    const ruleSet = /^rule set (.*), rule \d+$/s.exec(place)?.[1] ?? null;
    const isOwn = place.startsWith(`user ${client.username}, rule `);
    const source = isOwn ? 'user' : ruleSet === null ? 'file' : 'rule-set';
    const origin = { source, ruleSet, place, groups: group } as const;
    return { ...origin, isDeny, actions, topics, qosMax, retain, shared };
  });
  return { isRestricted: acl !== null && !acl.isOpen, items };
}
