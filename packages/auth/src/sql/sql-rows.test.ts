import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { Authorizer } from '../acl/authorizer.ts';
import { Identity } from '../acl/identity.ts';
import { parseMosquittoAcl } from '../acl/mosquitto-acl.ts';
import type { Verdict } from '../chain/authenticator.ts';
import { Gate } from '../chain/gate.ts';
import { fastHash } from '../password/generate-password.ts';
import { algorithmFault } from '../password/hex-hash.ts';
import { login, request } from '../testing/requests.ts';
import { SqlAuthenticator } from './sql-authenticator.ts';
import type { SqlDatabase } from './sql-query.ts';

const user = { username: 'ada', clientid: null, password_hash: fastHash('secret'), salt: 'salt' };
const rule = {
  username: 'ada',
  clientid: null,
  permission: 'allow',
  action: 'all',
  topic: 'a',
  qos: null,
};

/** Signs ada in at a database that returns these rows. Each row lists only what differs from the default. */
function signIn(
  users: readonly object[],
  rules: readonly object[],
  { clientId = 'box', password = 'secret', algorithm = 'bcrypt' } = {},
): Promise<Verdict> {
  const database: SqlDatabase = {
    async read({ parts }) {
      const [defaults, rows] = parts[0] === 'users ' ? [user, users] : [rule, rules];
      return {
        columns: Object.keys(defaults),
        rows: rows.map(row => Object.values({ ...defaults, ...row })),
      };
    },
  };
  const [query, rulesQuery] = ['users', 'rules'].map(table => `${table} \${username} \${clientid}`);
  const options = { remote: 'app', database, query, rulesQuery, algorithm, timeoutMs: 60_000 };
  const authenticator = new SqlAuthenticator(options, new Gate({ runningMax: 1, waitingMax: 1 }));
  return authenticator.authenticate({ ...login('ada', password), clientId });
}

test('a rule for everybody applies, and a rule for another client does not', async () => {
  for (const [username, clientid, clientId, count] of [
    ['ada', '', 'box', 1],
    ['ada', '', '-', 1],
    ['', 'box', 'box', 1],
    ['$all', null, 'box', 1],
    ['$all', '$all', 'box', 1],
    ['ada', '*', 'box', 1],
    ['', '', 'box', 1],
    ['', '', ' \u200b', 0],
    ['', '$all', '$ÁLL ', 0],
    ['*', 'box', 'box', 0],
    ['ADA', '', 'box', 0],
    ['', 'BOX', 'box', 0],
    ['bob', 'box', 'box', 0],
  ] as const) {
    const found = await signIn([{}], [{ username, clientid }], { clientId });
    equal(
      found.verdict === 'allow' && found.rules!.length,
      count,
      `${username}, ${clientid}, ${clientId}`,
    );
  }
});

test('a login row for * serves the identifiers that have no row of their own', async () => {
  const [any, own] = ['*', 'box'].map(clientid => ({ clientid }));
  const topics = async (...rows: { clientid: string; username?: string }[]) => {
    const found = await signIn(
      rows,
      rows.map(row => ({ ...row, topic: row.clientid })),
    );
    return found.verdict === 'allow' ? found.rules!.flatMap(one => one.topics) : found.verdict;
  };
  deepEqual(await topics(any), ['*']);
  deepEqual(await topics(any, own), ['box']);
  equal(await topics({ ...own, username: '$all' }), 'ignore');
  equal(await topics({ ...any, username: 'ADA' }), 'ignore');
});

test('a row is about exactly the QoS levels that it lists, also beside a Mosquitto file', async () => {
  for (const [rows, published, granted] of [
    [[{ qos: '1' }], [1], [false, 1, false]],
    [[{ qos: '2, 0' }], [0, 2], [2, false, 2]],
    [
      [{ qos: '1' }, { qos: '2' }],
      [1, 2],
      [false, 1, 2],
    ],
    [[{ qos: '0,1' }], [0, 1], [1, 1, 1]],
    [
      [{ qos: 'ALL' }, { permission: 'deny', qos: '0' }],
      [1, 2],
      [false, 2, 2],
    ],
  ] as const) {
    const found = await signIn([{}], rows);
    ok(found.verdict === 'allow');
    const client = request({ identity: new Identity({ source: 'sql', ...found }) });
    const levels = [0, 1, 2] as const;
    for (const acl of [null, parseMosquittoAcl('acl', '')]) {
      const { hooks } = new Authorizer(acl);
      deepEqual(
        levels.filter(
          qos => hooks.authorizePublish(client, { topic: 'a', qos, retain: false }) === true,
        ),
        published,
      );
      deepEqual(
        levels.map(qos => hooks.authorizeSubscribe(client, { filter: 'a', qos })),
        granted,
      );
    }
  }
});

test('a weak hash needs its algorithm, and is never a password itself', async () => {
  for (const [algorithm, password_hash] of [
    ['md5', '5EBE2294ECD0E0F08EAB7690D2A6EE69'],
    ['md5-prefix', 'd42a0f742ffc1be4e1cc0845c2429c97'],
    ['sha1-suffix', '8152bc582f58c854f580cb101d3182813dec4afe'],
    ['mysql-password', '*14E65567ABDB5135D0CFD9A70B3032C179A49EE7'],
    ['plain', 'secret'],
    ['plain-suffix', 'secretsalt'],
  ]) {
    const verdict = async (options: object) =>
      (await signIn([{ password_hash }], [], options)).verdict;
    const password = algorithm === 'plain' ? 'secret ' : password_hash;
    deepEqual(
      [await verdict({ algorithm }), await verdict({}), await verdict({ algorithm, password })],
      ['allow', 'deny', 'deny'],
      algorithm,
    );
    ok(algorithmFault(algorithm) !== null && algorithmFault(algorithm, true) === null);
  }
});

test('hashes that name their kind, such as Django’s, work beside plain passwords', async () => {
  for (const password_hash of [
    user.password_hash,
    'pbkdf2_sha256$1000$L8mvttiNmfyS5Tlf6OpACz$sh95X4ZW9Gl+Jvr7VSsqq9RsD+vW86SzFPtuLeVMsKA=',
  ]) {
    const verdict = async (password: string) =>
      (await signIn([{ password_hash }], [], { algorithm: 'plain', password })).verdict;
    deepEqual([await verdict('secret'), await verdict(password_hash)], ['allow', 'deny']);
  }
});

test('a hash of an unknown kind is no plain password, but a password may look odd', async () => {
  const isAllowed = async (password: string) =>
    (await signIn([{ password_hash: password }], [], { algorithm: 'plain', password })).verdict ===
    'allow';
  const kinds = [
    '$1$salt$',
    '$5$salt$',
    '$y$j9T$',
    '$P$',
    '{SSHA}',
    'argon2$argon2id$',
    'bcrypt_sha256$',
    'scrypt:32768:8:1$',
  ];
  for (const kind of kinds)
    deepEqual([kind, await isAllowed(kind + 'A'.repeat(28))], [kind, false]);
  for (const odd of ['$ecret$', 'pa$$word', '{mine}1', 'a$long-password-from-a-generator'])
    deepEqual([odd, await isAllowed(odd)], [odd, true]);
});

test('a row that cannot be read exactly keeps its client out, and the cause is named', async () => {
  for (const [users, row, cause] of [
    [[{}, {}], {}, /returns 2 rows/],
    [[{ clientid: 'box' }, { clientid: null }], {}, /returns 2 rows/],
    [[{ username: null }], {}, /username is NULL/],
    [[{ password_hash: '' }], {}, /password_hash is NULL/],
    [[{ password_hash: 'abc' }], {}, /does not fit md5/],
    [[{}], { qos: '1-2' }, /qos is "1-2"/],
    [[{}], { permission: 'maybe' }, /permission is "maybe"/],
    [[{}], { topic: null }, /topic is NULL/],
    [[{}], { topic: 'eq a/#' }, /"eq" with a wildcard/],
    [[{}], { permission: 'deny', topic: `a/\${site}` }, /has no value/],
  ] as const) {
    const found = await signIn(users, [row], { algorithm: 'md5' });
    ok(found.verdict === 'deny', cause.source);
    match(found.why, cause);
  }
  ok(algorithmFault('crc32', true) !== null);
});

test('a deny rule applies even if its row spells the client differently', async () => {
  const found = await signIn(
    [{}],
    [{ username: 'ADA', permission: 'deny', topic: `\${clientid}` }],
  );
  deepEqual(found.verdict === 'allow' && found.rules!.map(({ topics }) => topics), [['%c']]);
});

test('a login row for * must name its user, and is the own row of a client called *', async () => {
  equal((await signIn([{ username: null, clientid: '*' }], [])).verdict, 'ignore');
  const found = await signIn([{ clientid: '*' }], [{ clientid: '*' }], { clientId: '*' });
  equal(found.verdict === 'allow' && found.rules!.length, 1);
});
