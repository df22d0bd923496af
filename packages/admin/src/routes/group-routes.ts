/** Routes that show shared subscriptions and their members. */
import { z } from 'zod';
import { Problem } from '../http/problem.ts';
import { route } from '../http/route.ts';
import { mountPoint } from './fields/tenant-field.ts';
import { home } from './home-field.ts';
import { pageOf, pageQuery } from './paging.ts';

const count = z.int().min(0);
const filter = z.string().describe('As `$share/name/filter`.');

export const groupRoutes = [
  route({
    method: 'get',
    path: '/groups',
    summary: 'Shared subscriptions that have members or a backlog.',
    scope: 'read',
    query: z.strictObject(pageQuery),
    answer: pageOf(
      z.object({
        filter,
        members: count.describe('The number of members.'),
        membersConnected: count.describe('The connected members.'),
        load: count.describe('Messages of QoS 1 and 2 that members have not acknowledged.'),
        waitingMessages: count
          .optional()
          .describe('With `balanced`: the part of `load` that waits for a worker.'),
        stalledSeconds: count
          .optional()
          .describe(
            'With `balanced`: for how long that backlog has stood still beside an idle member.',
          ),
      }),
    ),
    run: ({ query }, { broker }, { pager }) =>
      pager.page({ name: 'groups', items: () => broker.inspector.groups() }, query),
  }),
  route({
    method: 'get',
    path: '/groups/members',
    summary: 'The members of a shared subscription, with the backlog of each.',
    scope: 'read',
    query: z.strictObject({ ...pageQuery, filter }),
    answer: pageOf(
      z.object({
        home,
        clientId: z.string(),
        mountPoint,
        isConnected: z.boolean(),
        isReady: z.boolean().describe('It can take a message now.'),
        qos: z.int(),
        queuedMessages: count,
        inflightMessages: count,
      }),
    ),
    run({ query }, { broker }, { pager }) {
      const members = broker.inspector.members(query.filter);
      if (members === undefined)
        throw new Problem(
          404,
          `nobody has the shared subscription ${JSON.stringify(query.filter)}`,
        );
      return pager.page({ name: 'members', items: () => members }, query);
    },
  }),
];
