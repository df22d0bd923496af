/**
 * An access rule: the clients it applies to, the actions it allows or denies, and the topics. This
 * file validates rules from files, tokens and services; it does not evaluate them.
 */
import { isIP } from 'node:net';
import type { RulePlace } from '@godwit/broker';
import type { QoS } from '@godwit/protocol';
import { isTopicFilter } from './filter-relations.ts';

export const aclActions = ['publish', 'subscribe', 'receive'] as const;
export type AclAction = (typeof aclActions)[number];

/**
 * The clients that a rule applies to. Every given field must match one entry of its list. A rule
 * without fields applies to all clients.
 */
export interface AclSubject {
  readonly user?: readonly string[];
  readonly group?: readonly string[];
  readonly clientId?: readonly string[];
  /** Addresses, and networks as `10.0.0.0/8`. */
  readonly address?: readonly string[];
  /** CN of the certificate that the client has shown. */
  readonly commonName?: readonly string[];
  /** A subject alternative name of the client's certificate, such as `DNS:meter-7.example`. */
  readonly subjectAltName?: readonly string[];
  readonly attributes?: Readonly<Record<string, readonly string[]>>;
  /** True: only unauthenticated clients. False: only authenticated clients. */
  readonly anonymous?: boolean;
}

export interface AclRule extends AclSubject {
  readonly isDeny: boolean;
  readonly actions: readonly AclAction[];
  /** Topic filters, which may contain the placeholders `%u`, `%c` and `${attribute}`. */
  readonly topics: readonly string[];
  /** The topics have no placeholders: `%u` stands for itself, as in Mosquitto's `topic` lines. */
  readonly isLiteral?: true;
  /** The highest QoS that an allow rule grants. */
  readonly qosMax: QoS;
  /** Restricts the rule to requests with one of these QoS levels. Only a database's rule has it. */
  readonly qosLevels?: readonly QoS[];
  /** Restricts the rule to messages with this RETAIN flag; undefined: all messages. */
  readonly retain: boolean | undefined;
  /** True: only shared subscriptions. False: only unshared ones. Undefined: both. */
  readonly shared?: boolean | undefined;
  /** Where the rule is defined, such as `acl.toml:12` or `token`. */
  readonly place: string;
  /** The place as data. Absent for a rule of a file. */
  readonly rulePlace?: RulePlace;
}

/** An invalid rule. `key` names the invalid key, or is '' for the whole rule. */
export class AclRuleError extends Error {
  readonly key: string;

  constructor(key: string, message: string) {
    super(key === '' ? message : `${key} ${message}`);
    this.name = 'AclRuleError';
    this.key = key;
  }
}

const rulesPerClientMax = 1_000;
const entriesMax = 1_000;
const textLengthMax = 65_535;

const subjectKeys = [
  'user',
  'group',
  'clientId',
  'address',
  'commonName',
  'subjectAltName',
] as const;
const ruleKeys = ['allow', 'deny', 'topics', 'qosMax', 'retain', 'shared'];
const allKeys: readonly string[] = [...ruleKeys, ...subjectKeys, 'attributes', 'anonymous'];

type Table = Readonly<Record<string, unknown>>;

/**
 * @param value a TOML table or JSON object
 * @param place the rule's location
 * @throws AclRuleError
 */
export function aclRule(value: unknown, place: string | RulePlace): AclRule {
  if (!isTable(value))
    throw new AclRuleError('', 'is not a table; expected allow or deny, and topics');
  const unknown = Object.keys(value).find(key => !allKeys.includes(key));
  if (unknown !== undefined) {
    throw new AclRuleError(unknown, `is not a key of a rule; expected ${allKeys.join(', ')}`);
  }
  const isDeny = value.deny !== undefined;
  if (isDeny === (value.allow !== undefined)) {
    throw new AclRuleError('', 'expected either allow or deny');
  }
  const actions = texts(value, isDeny ? 'deny' : 'allow') as readonly AclAction[];
  const foreign = actions.find(action => !aclActions.includes(action));
  if (foreign !== undefined) {
    throw new AclRuleError(
      isDeny ? 'deny' : 'allow',
      `has ${JSON.stringify(foreign)}; expected ${aclActions.map(one => `"${one}"`).join(', ')}`,
    );
  }
  const topics = texts(value, 'topics');
  const bad = topics.find(topic => !isTopicFilter(placeholders(topic, 'x')));
  if (bad !== undefined) {
    const expected = bad.startsWith('$share/')
      ? 'the filter without $share/GROUP/, which also covers shared subscriptions'
      : 'topic filters, in which + and # each fill a level, and # comes last';
    throw new AclRuleError('topics', `has ${JSON.stringify(bad)}; expected ${expected}`);
  }
  const subject = subjectOf(value);
  return {
    isDeny,
    actions,
    topics,
    qosMax: qosOf(value.qosMax, isDeny),
    retain: flag(value, 'retain'),
    shared: flag(value, 'shared'),
    ...(typeof place === 'string' ? { place } : { place: place.place, rulePlace: place }),
    ...subject,
  };
}

/**
 * Parses the rules that a token or a service supplies for one client.
 * @param owner begins each rule's place
 * @throws AclRuleError for an invalid rule, or a rule that names the clients it applies to
 */
export function clientRules(
  value: unknown,
  source: RulePlace['source'],
  owner: string = source,
): readonly AclRule[] {
  if (!Array.isArray(value) || value.length > rulesPerClientMax) {
    throw new AclRuleError('acl', `is no list of at most ${rulesPerClientMax} rules`);
  }
  for (const one of value) {
    const foreign = Object.keys(isTable(one) ? one : {}).find(key => !ruleKeys.includes(key));
    if (foreign !== undefined) {
      throw new AclRuleError(foreign, `is not a key of a client's own rule`);
    }
  }
  return value.map((one, at) =>
    aclRule(one, { place: `${owner}, rule ${at + 1}`, source, ruleNumber: at + 1 }),
  );
}

/** Fills in all variables of a filter. */
export function placeholders(topic: string, by: string | ((name: string) => string)): string {
  const fill = typeof by === 'string' ? () => by : by;
  return topic.replace(/%[uc]|\$\{([^}/+#]+)\}/g, (found, name) => fill(name ?? found));
}

/** Whether a rule allows a topic by the client identifier alone, which any user may choose. */
export function allowsByClientId({ isDeny, topics }: AclRule): boolean {
  return !isDeny && topics.some(isByClientIdAlone);
}

/** The rule without the topics that it allows by the client identifier alone. */
export function withoutClientIdTopics(rule: AclRule): AclRule {
  if (!allowsByClientId(rule)) return rule;
  return { ...rule, topics: rule.topics.filter(topic => !isByClientIdAlone(topic)) };
}

function isByClientIdAlone(topic: string): boolean {
  return topic.includes('%c') && !/%u|\$\{commonName\}/.test(topic);
}

function subjectOf(value: Table): AclSubject {
  const lists = subjectKeys
    .filter(key => value[key] !== undefined)
    .map(key => [key, texts(value, key)] as const);
  const subject: AclSubject = Object.fromEntries(lists);
  const bad = subject.address?.find(address => !isNetwork(address));
  if (bad !== undefined) {
    throw new AclRuleError('address', `has ${JSON.stringify(bad)}; expected 10.0.0.0/8 or ::1`);
  }
  const { attributes } = value;
  const anonymous = flag(value, 'anonymous');
  if (attributes !== undefined && !isTable(attributes)) {
    throw new AclRuleError('attributes', 'is not a table');
  }
  return {
    ...subject,
    ...(attributes !== undefined && {
      attributes: Object.fromEntries(
        Object.keys(attributes).map(name => [name, texts(attributes, name)]),
      ),
    }),
    ...(anonymous !== undefined && { anonymous }),
  };
}

/** Reads a string or a list of strings. */
function texts(table: Table, key: string): readonly string[] {
  const value = table[key];
  const list: readonly unknown[] = Array.isArray(value) ? value : [value];
  const isGood = list.every(
    one => typeof one === 'string' && one !== '' && one.length <= textLengthMax,
  );
  if (!isGood || list.length === 0 || list.length > entriesMax) {
    throw new AclRuleError(key, `is invalid; expected a text, or a list of 1 to ${entriesMax}`);
  }
  return list as readonly string[];
}

function flag(table: Table, key: string): boolean | undefined {
  const value = table[key];
  if (value === undefined || typeof value === 'boolean') return value;
  throw new AclRuleError(key, 'is invalid; expected true or false');
}

function qosOf(value: unknown, isDeny: boolean): QoS {
  if (value === undefined) return 2;
  if (isDeny) throw new AclRuleError('qosMax', 'is for rules that allow');
  if (value === 0 || value === 1 || value === 2) return value;
  throw new AclRuleError('qosMax', 'is invalid; expected 0, 1 or 2');
}

function isNetwork(text: string): boolean {
  const [address, prefix, ...more] = text.split('/');
  const family = isIP(address);
  if (family === 0 || more.length > 0) return false;
  if (prefix === undefined) return true;
  return /^\d{1,3}$/.test(prefix) && Number(prefix) <= (family === 4 ? 32 : 128);
}

function isTable(value: unknown): value is Table {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
