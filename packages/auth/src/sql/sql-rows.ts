/** Reads a user and its rules from the rows of a database. The columns are those that EMQX uses. */
import type { QoS } from '@godwit/protocol';
import { type AclRule, aclRule } from '../acl/acl-rule.ts';
import { joinedHash } from '../password/hex-hash.ts';
import { hashBounds, type User, userOf } from '../password/user-file.ts';
import { weakAlgorithm, weakCheck } from '../password/weak-hash.ts';
import type { SqlRow } from './sql-query.ts';

export interface SqlUser extends User {
  readonly username: string;
  readonly attributes: Readonly<Record<string, string>>;
}

const groupsMax = 1000;
const djangoHash = /^pbkdf2_(sha\d+)\$(\d+)\$([^$]+)\$([^$]+)$/;
/** The beginnings of hashes that name their kind. Such a text never counts as a plain password. */
const namedHash = /^(\$(2.|[67]|argon2\w+|(sha|pbkdf2)[\w-]+)|PBKDF2|pbkdf2_\w+|SCRAM-[\w-]+)\$/;
/** Hashes of crypt, LDAP and Python's frameworks that we cannot check. They are no passwords either. */
const foreignHash = /^(\$[\w-]+\$|\{[\w.-]+\}|(argon2|[bs]crypt\w*|pbkdf2|md5|sha\d+)[$:])\S{22}/;
const permissions = { allow: 'allow', deny: 'deny' };
const actions = {
  publish: ['publish'],
  subscribe: ['subscribe'],
  all: ['publish', 'subscribe'],
  pub: ['publish'],
  sub: ['subscribe'],
};
const anyValue = { '': undefined, all: undefined };
const retainFlags = { ...anyValue, '0': false, '1': true, false: false, true: true };
const variables: ReadonlyMap<string, string> = new Map([
  ['username', '%u'],
  ['clientid', '%c'],
]);

/** @throws Error that says why the rows are unusable, and never quotes a hash */
export function userOfRows(rows: readonly SqlRow[], algorithm: string | undefined): SqlUser {
  if (rows.length > 1) throw new Error(`the query returns ${rows.length} rows`);
  const { username, clientid: _, password_hash, salt = '', groups = '', ...attributes } = rows[0];
  if (!username) throw new Error('username is NULL or empty');
  if (!password_hash) throw new Error('password_hash is NULL or empty');
  const user = userOfHash(password_hash, salt, algorithm);
  return {
    ...user,
    groups: groupsOf(groups),
    username,
    attributes: attributes as SqlUser['attributes'],
  };
}

function userOfHash(column: string, salt: string, algorithm = ''): Omit<User, 'groups'> {
  const text = column.trim();
  if (weakAlgorithm.test(algorithm) && !namedHash.test(text) && !foreignHash.test(text))
    return { ...weakCheck(column, salt, algorithm), scram: null };
  const [, digest, count, ownSalt, key] = djangoHash.exec(text) ?? [];
  const hash =
    digest === undefined
      ? joinedHash(text, salt, algorithm)
      : `$pbkdf2-${digest}-${count}$${ownSalt}$${Buffer.from(key, 'base64').toString('hex')}`;
  const user = userOf(hash);
  if (user !== null) return user;
  throw new Error(
    `password_hash: ${hashBounds(hash) ?? 'is of an unknown kind; see the key algorithm'}`,
  );
}

/** @param ruleNumber counted from 1 @throws Error unless a rule can say exactly what the row says */
export function ruleOfRow(row: SqlRow, ruleNumber: number, user: SqlUser, source: string): AclRule {
  try {
    const permission = choice(row, 'permission', permissions);
    const qosLevels = qosLevelsOf(row);
    const qosMax = permission === 'allow' ? qosLevels.at(-1) : undefined;
    const rule = {
      [permission]: choice(row, 'action', actions),
      topics: filterOf(row.topic ?? '', user),
      qosMax,
      retain: choice(row, 'retain', retainFlags),
    };
    const parsed = aclRule(rule, {
      place: `${source}, rule ${ruleNumber}`,
      source: 'service',
      ruleNumber,
    });
    const hasAllLowerLevels = qosLevels.length === (qosMax ?? 2) + 1;
    return hasAllLowerLevels ? parsed : { ...parsed, qosLevels };
  } catch (error) {
    throw new Error(`rule ${ruleNumber}: ${(error as Error).message}`);
  }
}

/** The QoS levels that a row is about, in ascending order. As in EMQX, `1` means only QoS 1. */
function qosLevelsOf({ qos = '' }: SqlRow): readonly QoS[] {
  const text = qos.replaceAll(' ', '').replace(/^(all)?$/i, '0,1,2');
  if (!/^[012](,[012])*$/.test(text))
    throw new Error(
      `qos is ${JSON.stringify(text.slice(0, 40))}; expected NULL, 0, 1, 2 or a list such as "1,2"`,
    );
  return ([0, 1, 2] as const).filter(level => text.includes(`${level}`));
}

function groupsOf(text: string): readonly string[] {
  if (text.startsWith('{')) throw new Error('groups: expected an array of texts');
  const names: unknown[] = text.startsWith('[') ? JSON.parse(text) : text.split(',');
  if (names.length > groupsMax) throw new Error(`groups: expected at most ${groupsMax}`);
  // An aggregate over an outer join gives NULL for a user without groups.
  return names.flatMap(name => (name === null ? [] : String(name as string).trim() || []));
}

function choice<T>(row: SqlRow, column: string, choices: Readonly<Record<string, T>>): T {
  const text = (row[column] ?? '').replaceAll(' ', '').toLowerCase();
  if (Object.hasOwn(choices, text)) return choices[text];
  const expected = Object.keys(choices).map(one => (one === '' ? 'NULL' : `"${one}"`));
  throw new Error(
    `${column} is ${JSON.stringify(text.slice(0, 40))}; expected ${expected.join(', ')}`,
  );
}

function filterOf(topic: string, { attributes }: SqlUser): string {
  if (topic === '') throw new Error('topic is NULL or empty');
  if (/^eq .*([+#]|\$\{|%[uc])/s.test(topic))
    throw new Error('topic has "eq" with a wildcard or a variable, which no rule can express');
  return topic
    .replace(/^eq /, '')
    .replace(/\$\{(?:client_attrs\.)?([^}]*)\}/g, (whole, name: string) => {
      const variable = variables.get(name.toLowerCase());
      if (variable !== undefined) return variable;
      if (Object.hasOwn(attributes, name) && attributes[name] !== '') return `\${${name}}`;
      // A deny rule with a missing value would deny nothing.
      throw new Error(`topic has ${whole}, for which the user's row has no value`);
    });
}
