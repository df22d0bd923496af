/** Lists what a user may do, and where each right comes from. */
import type { UserRight, UserRights } from '@godwit/admin';
import type { ConnectRequest } from '@godwit/broker';
import { namedClient } from './assumed-client.ts';
import { rulePlaceOf } from './rule-place.ts';
import type { Security } from './security.ts';

export function userRights(security: Security, request: ConnectRequest): UserRights {
  const client = namedClient(security, { client: request });
  const acl = security.authorizerOf(client).resolve(client);
  const items = (acl?.rules() ?? []).map(({ rule, topics }) => {
    const { place, isDeny, actions, qosMax, retain, shared, group = [] } = rule;
    const { source: from, ruleSet = null, ruleNumber } = rulePlaceOf(rule);
    // A client that is only named has no rules from a token or a service.
    const source = from as UserRight['source'];
    const origin = { source, ruleSet, ruleNumber, place, groups: group };
    return { ...origin, isDeny, actions, topics, qosMax, retain, shared };
  });
  return { isRestricted: acl !== null && !acl.isOpen, items };
}
