/** Seeded random setups of Mosquitto's dynamic security, as commands for the plugin itself. */
import { SeededRandom } from '@godwit/testkit';

export const topics = ['a', 'a/x', 'a/y', 'a/x/1', 'b', 'b/x', 'b/y/1', 'a/u0', '$app/x'];
export const plainFilters = [
  '#',
  '+',
  '+/x',
  '+/#',
  'a/#',
  'a/+',
  'a/x/#',
  'b/#',
  'a/%u',
  '$app/#',
  ...topics,
];
export const sharedFilters = ['$share/g/#', '$share/g/a/#', '$share/g/a/x', '$share/g/$app/x'];
export const users = ['u0', 'u1', 'u2', 'u3'];

const aclTypes = [
  'publishClientSend',
  'publishClientReceive',
  'subscribePattern',
  'subscribeLiteral',
];
const defaults = ['publishClientSend', 'publishClientReceive', 'subscribe'];
const roles = ['r0', 'r1', 'r2', 'r3'];
const groups = ['g0', 'g1'];

/** Each user's password is its name. The user `source` may publish to every topic. */
export function dynsecCommands(seed: number): object[] {
  const random = new SeededRandom(seed);
  const priority = (): number => random.int(-1, 2);
  const some = (names: readonly string[], key: string): object[] =>
    names.filter(() => random.chance(0.4)).map(name => ({ [key]: name, priority: priority() }));
  const aclOf = (rolename: string): object => {
    const acltype = random.pick(aclTypes);
    const isShared = acltype.startsWith('subscribe') && random.chance(0.2);
    const pool = isShared ? sharedFilters : plainFilters.slice(0, random.pick([1, 10, 10, 19]));
    const acl = { acltype, topic: random.pick(pool), allow: random.chance(0.65) };
    return { command: 'addRoleACL', rolename, ...acl, priority: priority() };
  };
  const everything = ['#', '$app/#'].map(topic => ({ acltype: aclTypes[0], topic, allow: true }));
  return [
    { command: 'createRole', rolename: 'source', acls: everything },
    {
      command: 'createClient',
      username: 'source',
      password: 'source',
      roles: [{ rolename: 'source' }],
    },
    ...roles.flatMap(rolename => [
      { command: 'createRole', rolename },
      ...Array.from({ length: random.int(1, 7) }, () => aclOf(rolename)),
    ]),
    ...groups.map(groupname => ({
      command: 'createGroup',
      groupname,
      roles: some(roles, 'rolename'),
    })),
    ...users.map(username => ({
      command: 'createClient',
      username,
      password: username,
      roles: some(roles, 'rolename'),
      groups: some(groups, 'groupname'),
      ...(random.chance(0.2) && { clientid: random.pick([username, 'another']) }),
    })),
    ...(random.chance(0.2) ? [{ command: 'disableClient', username: random.pick(users) }] : []),
    ...(random.chance(0.6)
      ? [{ command: 'setAnonymousGroup', groupname: random.pick(groups) }]
      : []),
    {
      command: 'setDefaultACLAccess',
      acls: defaults.map(acltype => ({ acltype, allow: random.chance(0.5) })),
    },
  ];
}
