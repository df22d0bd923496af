/** Who may connect, and with which rights: the stored users, and the users of password files. */
import { z } from 'zod';
import type { AdminSystem, UserDirectory, UserInfo } from '../../admin-system.ts';
import { Problem } from '../../http/problem.ts';
import { type Route, route } from '../../http/route.ts';
import { done } from '../done.ts';
import { pageQuery } from '../paging.ts';

const importedMax = 10_000;
const text = z.string().min(1).max(65_535);
const groups = z.array(z.string()).describe('For access rules.');
const rules = z
  .array(z.record(z.string(), z.unknown()))
  .describe('The user’s own rules, as `{ "allow": "publish", "topics": "a/%u" }`; at most 100.');
const attributes = z.record(z.string(), z.string()).describe('For rules and mount points.');
const clientId = text.describe('The only client identifier that the user may use.');
const disabled = z.boolean().optional().describe('Refuses logins; the sessions stay.');

const user = z.object({
  name: text,
  groups,
  rules: rules.optional(),
  attributes: attributes.optional(),
  clientId: clientId.optional(),
  disabled,
  file: z.string().optional().describe('The password file that has this read-only user.'),
});

const fields = {
  groups: groups.optional(),
  rules: rules.nullable().optional(),
  attributes: attributes.nullable().optional(),
  clientId: clientId.nullable().optional(),
  disabled,
};

export const userRoutes: readonly Route[] = [
  route({
    method: 'get',
    path: '/users',
    summary: 'The stored users, then those of password files; 409 where there are neither.',
    scope: 'read or access',
    query: z.strictObject({
      ...pageQuery,
      search: z.string().optional().describe('Part of the name.'),
    }),
    answer: z.object({
      items: z.array(user),
      next: z.int().nullable(),
      cursor: z.string().nullable().optional(),
      hasStore: z.boolean().describe('Whether users can be added.'),
    }),
    async run({ query }, system, { pager }) {
      const { search = '' } = query;
      if (!system.passwordFiles?.().length) storeOf(system);
      const isWanted = (one: UserInfo): boolean => one.name.includes(search);
      const list = { name: 'users', items: () => allUsers(system), isWanted };
      return { ...(await pager.page(list, query)), hasStore: system.users !== null };
    },
  }),
  route({
    method: 'get',
    path: '/users/{name}',
    summary: 'Shows a user.',
    scope: 'read or access',
    answer: user,
    run({ params: { name } }, system) {
      const file = system.passwordFiles?.().find(one => one.has(name))?.file;
      const found = system.users?.get(name) ?? (file && { name, groups: [], file });
      if (!found) throw new Problem(404, 'there is no such user');
      return found;
    },
  }),
  route({
    method: 'post',
    path: '/users',
    summary: 'Adds a user.',
    scope: 'write or access',
    body: z.strictObject({ name: text, password: text, ...fields }),
    answer: user,
    async run({ body: { name, password, ...given }, note }, system) {
      const users = storeOf(system);
      note({ name, ...given });
      refuseFileUser(system, name);
      const isNew = (exists: boolean): void => {
        if (exists) throw new Problem(409, 'there is a user of this name');
      };
      isNew(users.get(name) !== undefined);
      await done(users.put(name, { password, ...given }, isNew));
      return users.get(name) ?? { name, groups: [] };
    },
  }),
  route({
    method: 'post',
    path: '/users/import',
    summary: 'Adds or replaces up to 10,000 users with ready hashes, one line of JSON for each.',
    scope: 'write or access',
    bulk: 'lines',
    body: z.array(z.strictObject({ name: text, hash: text, ...fields })).max(importedMax),
    answer: z.object({ count: z.int() }),
    async run({ body, note }, system) {
      const users = storeOf(system);
      note({ count: body.length, names: body.slice(0, 100).map(({ name }) => name) });
      for (const { name } of body) refuseFileUser(system, name);
      if (users.putAll === undefined) throw new Problem(409, 'this store cannot import users');
      await done(users.putAll(body));
      return { count: body.length };
    },
  }),
  route({
    method: 'patch',
    path: '/users/{name}',
    summary: 'Changes a user, whose clients are reauthorized. Null clears a field.',
    scope: 'write or access',
    body: z.strictObject({ password: text.optional(), ...fields }),
    answer: user,
    async run({ params: { name }, body, note }, system) {
      const { password, ...given } = body;
      note({ ...given, hasNewPassword: password !== undefined });
      const users = storeWith(system, name);
      const isThere = (exists: boolean): void => {
        if (!exists) throw new Problem(404, 'there is no such user');
      };
      await done(users.put(name, body, isThere));
      return users.get(name) ?? { name, groups: [] };
    },
  }),
  route({
    method: 'delete',
    path: '/users/{name}',
    summary: 'Removes a user, whose clients are disconnected.',
    scope: 'write or access',
    async run({ params: { name } }, system) {
      const isGone = await done(storeWith(system, name).remove(name));
      if (!isGone) throw new Problem(404, 'there is no such user');
    },
  }),
];

function* allUsers(system: AdminSystem): Generator<UserInfo, void, undefined> {
  yield* system.users?.list() ?? [];
  for (const { file, names } of system.passwordFiles?.() ?? []) {
    for (const name of names()) yield { name, groups: [], file };
  }
}

function storeOf({ users }: AdminSystem): UserDirectory {
  if (users !== null) return users;
  throw new Problem(409, 'there is no authenticator of type "store"');
}

/** @throws Problem unless the store has this user */
function storeWith(system: AdminSystem, name: string): UserDirectory {
  if (system.users?.get(name) !== undefined) return system.users;
  refuseFileUser(system, name);
  storeOf(system);
  throw new Problem(404, 'there is no such user');
}

/** A stored user of this name could not be revoked, because the file would still let it in. */
function refuseFileUser(system: AdminSystem, name: string): void {
  const found = system.passwordFiles?.().find(one => one.sharesListener && one.has(name));
  if (found === undefined) return;
  const advice = 'change it there with "godwit passwd"';
  throw new Problem(409, `the user ${JSON.stringify(name)} is in ${found.file}; ${advice}`);
}
