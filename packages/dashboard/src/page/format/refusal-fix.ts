/** Finds what would let a refused client in: the narrowest rule, or the page to go to. */
import type { MissingRight, RefusedAnswer } from '@godwit/admin';
import type { LoginCode, RefusalCause } from '@godwit/broker';
import { type Fix, limitFix } from './alarm-fix.ts';

type Refused = Omit<RefusedAnswer, 'reason' | 'advice' | 'count' | 'firstAtMs' | 'lastAtMs'>;
type Rule = Readonly<Record<string, unknown>>;

/** The list of refusals cuts long texts after this many characters. */
const uncutLengthMax = 256;

export function refusalKey({
  kind,
  cause,
  clientId,
  username,
  address,
  topic,
  detail,
  mountPoint,
}: Refused): string {
  return JSON.stringify([kind, cause, clientId, mountPoint, username, address, topic, detail]);
}

/** The place of the rule that denies the request; undefined if none does. */
export function denyingRule({ missing, rulePlace }: Refused): string | undefined {
  const now = missing?.find(({ deniedBy }) => deniedBy !== null)?.deniedBy;
  return now ?? rulePlace?.place;
}

/** Whether rules that allow would let the client in. They cannot against a rule that denies. */
export function isAllowable(refused: Refused): boolean {
  if (refused.topics) return refused.missing?.some(({ deniedBy }) => deniedBy === null) ?? false;
  return Boolean(refused.missing?.length) && denyingRule(refused) === undefined;
}

/** Whether the rules have changed since the refusal, and now allow the request. */
export function isSolved({ missing }: Refused): boolean {
  return missing?.length === 0;
}

/** Whether a client without a user name needs one, for each reason of a refused login. */
const asksForLogin: Readonly<Record<LoginCode, boolean>> = {
  known: false,
  'anonymous-allowed': false,
  'anonymous-refused': true,
  'unknown-to-all': false,
  abandoned: false,
  'authenticator-failed': false,
  'no-password': true,
  'unknown-user': false,
  'wrong-password': false,
  'user-disabled': false,
  'wrong-client-id': false,
  'no-certificate': false,
  'certificate-without-name': false,
  'certificate-name-unusable': false,
  'certificate-revoked': false,
  'no-token': false,
  'unknown-issuer': false,
  'token-without-user': false,
  'token-invalid': false,
  'service-password-not-text': false,
  'service-ignored': false,
  'service-denied': false,
  'service-status': false,
  'ldap-password-not-text': false,
  'ldap-several-names': false,
  'sql-other-spelling': false,
  'sql-rows-unusable': false,
  'no-authenticators': true,
  'not-local': false,
  'no-name-for-client-id': true,
};

/** Whether the client was refused because it sent no login. */
export function lacksLogin({ username, logins = [] }: Refused): boolean {
  return username === null && logins.some(code => asksForLogin[code]);
}

/**
 * The rule that gives just this right, without the clients that it is for.
 * @throws RangeError with a sentence, if such a rule would allow more than was asked for
 */
export function narrowestRule(refused: Refused, { action, topic }: MissingRight): Rule {
  const { clientId, username } = refused;
  const [, shared] = action === 'subscribe' ? (/^\$share\/[^/]+\/(.+)$/s.exec(topic) ?? []) : [];
  const filter = shared ?? topic;
  if ([clientId, username ?? '', topic].some(text => text.length > uncutLengthMax)) {
    throw new RangeError('The topic or a name is too long, so only its beginning is known.');
  }
  if (username === '(token)') throw new RangeError('The user name is a token, which is not shown.');
  if (/%[uc]|\$\{/.test(filter)) {
    throw new RangeError(
      'A rule would read a part of this topic as a placeholder, and allow other topics.',
    );
  }
  if (/^[+#]/.test(filter)) {
    throw new RangeError(
      'This filter begins with a wildcard, so it reaches the topics of other devices.',
    );
  }
  if (/[+#]/.test(filter) && (action === 'publish' || /[+#]/.test(clientId + username))) {
    throw new RangeError(
      'The wildcard may come from the client’s name, and would allow other topics.',
    );
  }
  return {
    allow: [action],
    topics: [filter],
    ...(action === 'subscribe' && { shared: shared !== undefined }),
  };
}

/** The conditions that confine a rule of a rule set to this client. Anybody can claim an identifier. */
export function subjectOf({ username, clientId, address }: Refused): Rule {
  if (username !== null) return { user: [username] };
  const ip = address.replace(/^::ffff:(?=\d+\.)/i, '');
  return {
    anonymous: true,
    clientId: [clientId],
    ...(/^[\da-f]*[.:][\da-f.:]+$/i.test(ip) && { address: [ip] }),
  };
}

type FixOf = (refused: Refused) => Fix | undefined;

/** The limit that a refusal's detail names. A tenant's limits are on its page. */
const limits: FixOf = ({ detail, mountPoint: name, cause }) => {
  const [key] = /\blimits\.\w+/.exec(detail) ?? [];
  // These refusals do not say whether the limit is the client's, its user's or its tenant's.
  if (key === undefined && (cause === 'publish_rate' || cause === 'payload_size'))
    return { label: 'Open the client limits', path: '/client-limits' };
  if (key === undefined && detail.includes('the tenant') && name !== undefined)
    return { label: 'Open the tenant', path: '/tenant', query: { name } };
  return key === undefined ? { label: 'Open the limits', path: '/limits' } : limitFix(key);
};
const client: FixOf = ({ clientId, mountPoint }) => ({
  label: 'Open the client',
  path: '/client',
  query: { id: clientId, ...(mountPoint && { tenant: mountPoint }) },
});
const user: FixOf = ({ username, logins = [], isUserAdded }) => {
  if (!username || username === '(token)') return undefined;
  const addsUser = logins.includes('unknown-user') && !isUserAdded;
  const label = addsUser ? 'Add this user' : 'Open the user';
  return { label, path: '/user', query: { name: username }, addsUser };
};

/** Null: no page removes the cause. */
const fixes: Readonly<Record<RefusalCause, FixOf | null>> = {
  bad_credentials: user,
  not_authorized: user,
  auth_method: null,
  credentials_expired: null,
  banned: () => ({ label: 'Open the bans', path: '/bans' }),
  client_id: null,
  taken_over: null,
  keep_alive: null,
  connect_timeout: null,
  handshake: null,
  protocol: null,
  unsupported: null,
  topic: null,
  stream: null,
  packet_size: limits,
  payload_size: limits,
  schema({ detail }) {
    const [, name] = /schema (\S+): /.exec(detail) ?? [];
    return name === undefined
      ? { label: 'Open the schemas', path: '/schemas' }
      : { label: 'Open the schema', path: '/schema', query: { name } };
  },
  connections: limits,
  connect_rate: limits,
  publish_rate: limits,
  quota: limits,
  slow_client: client,
  unanswered_jobs: client,
  queue_full: client,
  no_member: null,
  storage_full: limits,
  expired: null,
  busy: null,
  unavailable: null,
  administrator: null,
  other: null,
};

/** The page on which the cause is removed, if the dashboard has one. */
export function refusalFix(refused: Refused): Fix | undefined {
  if (lacksLogin(refused)) return { label: 'Add a user', path: '/user', addsUser: true };
  const denial = refused.missing?.find(({ deniedBy }) => deniedBy !== null) ?? refused;
  const name = denial.rulePlace?.ruleSet;
  if (name !== undefined) return { label: 'Open the rule set', path: '/rule-set', query: { name } };
  return fixes[refused.cause]?.(refused);
}
