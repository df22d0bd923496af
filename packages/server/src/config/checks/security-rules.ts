/**
 * Authenticator and access rule checks that the schema cannot express: the keys of each type, and
 * that the files exist and parse.
 */

import {
  algorithmFault,
  audienceFault,
  clearTextFault,
  nameAttribute,
  SqlQuery,
} from '@godwit/auth/internal';
import { mountPointOverlap } from '@godwit/broker/internal';
import { proxyFault } from '@godwit/transport/internal';
import type { AuthenticatorConfig, AuthenticatorType, Config } from '../config.ts';
import { ConfigError, type ConfigIssue, faultOf } from '../config-error.ts';
import {
  authoritiesOf,
  checkedAcl,
  checkJwtKey,
  readUsers,
  textOf,
} from '../files/security-files.ts';
import type { Layers } from '../layers.ts';
import { hasOwnAccess } from '../live-keys.ts';
import { authenticatorKeys, hasRechecks } from '../sections/authenticator-keys.ts';

type Key = keyof AuthenticatorConfig;

/** For each type, the sets of keys of which exactly one must be given. */
const oneOf: Readonly<Record<AuthenticatorType, readonly (readonly Key[])[]>> = {
  password: [['file']],
  store: [],
  certificate: [],
  jwt: [['secretFile', 'keyFile', 'jwksUrl']],
  http: [['url']],
  ldap: [['url'], ['userDn', 'searchBase']],
  sql: [['remote'], ['query']],
};

/** Pairs of a key and the key that it requires. */
const goesWith: readonly (readonly [Key, Key])[] = [
  ['searchFilter', 'searchBase'],
  ['bindDn', 'searchBase'],
  ['bindPasswordFile', 'bindDn'],
  ['bindDn', 'bindPasswordFile'],
];

const protocols = {
  jwksUrl: { jwt: ['http:', 'https:'] },
  recheckUrl: { http: ['http:', 'https:'] },
  url: { http: ['http:', 'https:'], ldap: ['ldap:', 'ldaps:'] },
} as const;

/** @param config already validated by the schema */
export async function securityIssues(config: Config, layers: Layers): Promise<ConfigIssue[]> {
  const issues: ConfigIssue[] = [];
  for (const [at, one] of config.authenticators.entries())
    issues.push(...(await authenticatorIssues(one, ['authenticators', `${at}`], layers)));
  issues.push(...storeIssues(config, layers), ...telemetryIssues(config, layers));
  issues.push(...(await listenerAccessIssues(config, layers)), ...ruleStoreIssues(config, layers));
  issues.push(...databaseIssues(config, layers));
  const { file, mosquittoFile } = config.acl;
  if (file !== undefined && mosquittoFile !== undefined) {
    const place = layers.placeOf(['acl', 'mosquittoFile']);
    return [
      ...issues,
      { place, message: 'acl.mosquittoFile and acl.file are both set; remove one' },
    ];
  }
  const key = file === undefined ? 'mosquittoFile' : 'file';
  return [
    ...issues,
    ...(await fileIssues(['acl', key], layers, () => checkedAcl(config.acl, config.auth))),
  ];
}

/** Checks the names of listeners, the references to them, and their own files of rules. */
async function listenerAccessIssues(
  { listeners, authenticators, auth }: Config,
  layers: Layers,
): Promise<ConfigIssue[]> {
  const issues: ConfigIssue[] = [];
  const add = (path: readonly string[], message: string): void => {
    issues.push({ place: layers.placeOf(path), message: `${path.join('.')} ${message}` });
  };
  const names = listeners.map(({ name }) => name);
  for (const [at, listener] of listeners.entries()) {
    const { name, aclFile: file, mosquittoAclFile: mosquittoFile } = listener;
    const path = ['listeners', `${at}`];
    if (name === undefined && hasOwnAccess(listener)) add(path, 'has its own access; needs a name');
    if (name !== undefined && names.indexOf(name) < at) add([...path, 'name'], 'is not unique');
    if (listener.mountPoint?.includes('${') && auth.sessionTakeover === 'any-user') {
      const why = 'which would let one tenant end the sessions of another';
      add(
        [...path, 'mountPoint'],
        `has a variable, and auth.sessionTakeover is "any-user", ${why}`,
      );
    }
    if (file && mosquittoFile) add(path, 'has aclFile and mosquittoAclFile; expected one');
    const key = mosquittoFile === undefined ? 'aclFile' : 'mosquittoAclFile';
    issues.push(
      ...(await fileIssues([...path, key], layers, () =>
        checkedAcl({ file, mosquittoFile }, auth),
      )),
    );
  }
  const overlap = mountPointOverlap(listeners.map(({ mountPoint = '' }) => mountPoint));
  if (overlap !== null && !layers.isConverted)
    add(['listeners', `${overlap.at}`, 'mountPoint'], overlap.message);
  for (const [at, authenticator] of authenticators.entries()) {
    const unknown = authenticator.listeners?.filter(name => !names.includes(name)) ?? [];
    if (unknown.length === 0) continue;
    add(
      ['authenticators', `${at}`, 'listeners'],
      `has ${quoted(unknown)}, which names no listener`,
    );
  }
  return issues;
}

function ruleStoreIssues({ acl, storage }: Config, layers: Layers): ConfigIssue[] {
  if (!acl.store) return [];
  const faults = [
    storage.dataDir === undefined && 'needs storage.dataDir',
    acl.store === 'users' &&
      acl.file !== undefined &&
      'is "users", which leaves out other clients; beside acl.file expected true',
  ];
  const place = layers.placeOf(['acl', 'store']);
  return faults.flatMap(fault => (fault ? [{ place, message: `acl.store ${fault}` }] : []));
}

/** There is one store of users, in the data directory. */
function storeIssues({ authenticators, storage }: Config, layers: Layers): ConfigIssue[] {
  const stores = [...authenticators.entries()].filter(([, { type }]) => type === 'store');
  return stores.flatMap(([at], index) => {
    const path = ['authenticators', `${at}`];
    const issue = (message: string): ConfigIssue[] => [
      { place: layers.placeOf(path), message: `${path.join('.')} ${message}` },
    ];
    if (index > 0) return issue('is a second authenticator of type "store"; remove it');
    return storage.dataDir === undefined ? issue('of type "store" needs storage.dataDir') : [];
  });
}

/** An authenticator's remote must be a database. */
function databaseIssues({ authenticators, remotes }: Config, layers: Layers): ConfigIssue[] {
  return authenticators.flatMap(({ remote }, at) => {
    if (
      remote === undefined ||
      /^\s*(postgres(ql)?|mysql|mariadb):/i.test(remotes?.[remote]?.url ?? '')
    )
      return [];
    const path = ['authenticators', `${at}`, 'remote'];
    // The value is not quoted, because it may be a URL with a password.
    const message = `${path.join('.')} must be the NAME of a [remotes.NAME] with a postgres:// or mysql:// URL`;
    return [{ place: layers.placeOf(path), message }];
  });
}

async function authenticatorIssues(
  config: AuthenticatorConfig,
  path: readonly string[],
  layers: Layers,
): Promise<ConfigIssue[]> {
  const { type } = config;
  const name = path.join('.');
  const given = (Object.keys(config) as Key[]).filter(key => config[key] !== undefined);
  const at = (key: Key, message: string): ConfigIssue => ({
    place: layers.placeOf([...path, key]),
    message: `${name}.${key} ${message}`,
  });
  const foreign = given
    .filter(key => authenticatorKeys[key].only?.includes(type) === false)
    .map(key =>
      at(key, `is not for type "${type}"; expected ${quoted(authenticatorKeys[key].only!)}`),
    );
  const lacking = oneOf[type]
    .filter(keys => given.filter(key => keys.includes(key)).length !== 1)
    .map(keys => ({
      place: layers.placeOf(path),
      message: `${name} of type "${type}" needs ${keys.length > 1 ? 'one of ' : ''}${keys.join(', ')}`,
    }));
  const alone = goesWith
    .filter(([key, other]) => given.includes(key) && !given.includes(other))
    .map(([key, other]) => at(key, `needs ${other}`));
  const addresses = given
    .filter(key => key === 'url' || key === 'jwksUrl' || key === 'recheckUrl')
    .flatMap(key => urlFault(config, key).map(message => at(key, message)));
  const nameless = given
    .filter(key => key === 'userDn' || key === 'searchFilter')
    .filter(key => !config.usernameAttribute && !nameAttribute(config[key]!))
    .map(key => at(key, 'compares %u with no attribute, as uid=%u does; needs usernameAttribute'));
  const issues = [...foreign, ...lacking, ...alone, ...addresses, ...nameless];
  const url = config.url ?? config.jwksUrl ?? '';
  if (config.startTls && /^ldaps:/i.test(url)) issues.push(at('startTls', 'needs an ldap:// URL'));
  if (config.ca !== undefined && ['http', 'jwt'].includes(type) && !/^https:/i.test(url)) {
    issues.push(at('ca', 'needs an https:// URL'));
  }
  const badProxy = proxyFault(config.proxy);
  if (badProxy !== null) issues.push(at('proxy', badProxy));
  if (config.proxy !== undefined && type === 'jwt' && config.jwksUrl === undefined)
    issues.push(at('proxy', 'needs jwksUrl'));
  if (config.issuedOnly && (config.identity ?? 'commonName') !== 'commonName') {
    issues.push(at('issuedOnly', 'needs identity = "commonName"'));
  }
  if (config.subjectFormat !== undefined && config.identity !== 'subject') {
    issues.push(at('subjectFormat', 'needs identity = "subject"'));
  }
  const fault = config.algorithm === undefined ? null : algorithmFault(config.algorithm, true);
  if (fault !== null) issues.push(at('algorithm', fault));
  if (issues.length === 0 && (config.recheck || config.recheckSeconds) && !hasRechecks(config)) {
    const needed = type === 'http' ? 'recheckUrl' : 'searchBase instead of userDn';
    const key = config.recheck ? 'recheck' : 'recheckSeconds';
    issues.push(at(key, `needs ${config.recheck === false ? 'recheck = true' : needed}`));
  }
  if (issues.length > 0) return issues;
  for (const key of given) {
    const read = (): unknown => readers[key]?.(String(config[key]), config);
    issues.push(...(await fileIssues([...path, key], layers, read)));
  }
  const omission = omissions[type]?.(config);
  if (omission) issues.push({ place: layers.placeOf(path), message: `${name} ${omission}` });
  return issues;
}

/** For each type, the check for a key that has no safe default. */
const omissions: Partial<
  Readonly<Record<AuthenticatorType, (config: AuthenticatorConfig) => string | null>>
> = { jwt: audienceFault, ldap: clearTextFault };

/** The keys that name a file or hold a query, each with its reader. */
const readers: Partial<
  Readonly<Record<Key, (file: string, config: AuthenticatorConfig) => unknown>>
> = {
  file: (file, { skipInvalidLines }) => readUsers(file, skipInvalidLines),
  secretFile: file => checkJwtKey('secret', file),
  keyFile: file => checkJwtKey('public', file),
  bearerFile: textOf,
  bindPasswordFile: textOf,
  ca: authoritiesOf,
  query: text => new SqlQuery('login', text),
  rulesQuery: text => new SqlQuery('rules', text),
};

/** The error for a URL with credentials. It must never quote the URL. */
const credentialsFault = 'has a user name or a password in it; expected none';

function hasCredentials(url: URL | null): boolean {
  return url !== null && (url.username !== '' || url.password !== '');
}

function telemetryIssues({ telemetry }: Config, layers: Layers): ConfigIssue[] {
  if (!hasCredentials(URL.parse(telemetry.endpoint ?? ''))) return [];
  const path = ['telemetry', 'endpoint'];
  return [{ place: layers.placeOf(path), message: `${path.join('.')} ${credentialsFault}` }];
}

function urlFault(config: AuthenticatorConfig, key: keyof typeof protocols): string[] {
  const expected: Readonly<Record<string, readonly string[]>> = protocols[key];
  const list = expected[config.type] ?? [];
  const url = URL.parse(config[key]!);
  if (hasCredentials(url)) return [credentialsFault];
  if (list.length === 0 || (url !== null && list.includes(url.protocol))) return [];
  return [
    `is ${JSON.stringify(config[key])}; expected ${list.map(one => `${one}//…`).join(' or ')}`,
  ];
}

function quoted(types: readonly string[]): string {
  return types.map(one => `"${one}"`).join(' or ');
}

/** Calls `read` and reports its errors as issues of the file configured at `path`. */
async function fileIssues(
  path: readonly string[],
  layers: Layers,
  read: () => unknown,
): Promise<ConfigIssue[]> {
  try {
    await read();
    return [];
  } catch (error) {
    if (error instanceof ConfigError) return [...error.issues];
    return [layers.issueAt(path, faultOf(error))];
  }
}
