/** Who may connect: the users that are looked after while the server runs. */
import { z } from 'zod';
import type { AdminSystem, UserChange, UserDirectory } from '../admin-system.ts';
import { Problem } from '../http/problem.ts';
import { type Route, route } from '../http/route.ts';
import { done } from './done.ts';
import { pageOf, pageQuery } from './paging.ts';

const name = z.string().min(1).max(65_535);
const groups = z.array(z.string()).describe('For access rules.');
const user = z.object({ name, groups });

const change = {
  password: z.string().min(1).max(65_535).optional(),
  groups: groups.optional(),
};

export const userRoutes: readonly Route[] = [
  route({
    method: 'get',
    path: '/users',
    summary: 'Users of the authenticator `store`; 409 where there is none.',
    scope: 'read',
    query: z.strictObject({
      ...pageQuery,
      search: z.string().optional().describe('Part of the name.'),
    }),
    answer: pageOf(user),
    run({ query }, system, { pager }) {
      const { search = '' } = query;
      return pager.page(
        {
          name: 'users',
          items: () => storeOf(system).list(),
          isWanted: one => one.name.includes(search),
        },
        query,
      );
    },
  }),
  route({
    method: 'post',
    path: '/users',
    summary: 'Adds a user.',
    scope: 'write',
    body: z.strictObject({ ...change, name, password: z.string().min(1).max(65_535) }),
    answer: user,
    async run({ body: { name, ...change }, note }, system) {
      const users = storeOf(system);
      note({ name, groups: change.groups });
      if (users.get(name) !== undefined) throw new Problem(409, 'there is a user of this name');
      return put(users, name, change);
    },
  }),
  route({
    method: 'patch',
    path: '/users/{name}',
    summary: 'Changes the password or the groups of a user, whose clients are reauthorized.',
    scope: 'write',
    body: z.strictObject(change),
    answer: user,
    async run({ params, body, note }, system) {
      const users = storeOf(system);
      note({ groups: body.groups, hasNewPassword: body.password !== undefined });
      if (users.get(params.name) === undefined) throw new Problem(404, 'there is no such user');
      return put(users, params.name, body);
    },
  }),
  route({
    method: 'delete',
    path: '/users/{name}',
    summary: 'Removes a user, whose clients are disconnected.',
    scope: 'write',
    async run({ params }, system) {
      const isGone = await done(storeOf(system).remove(params.name));
      if (!isGone) throw new Problem(404, 'there is no such user');
    },
  }),
];

function storeOf({ users }: AdminSystem): UserDirectory {
  if (users !== null) return users;
  throw new Problem(409, 'there is no authenticator of type "store"');
}

async function put(users: UserDirectory, name: string, change: UserChange): Promise<object> {
  await done(users.put(name, change));
  return users.get(name) ?? { name, groups: [] };
}
