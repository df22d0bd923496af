/** Listing work queues, and handling their waiting jobs and dead letters. */
import { queueKeys } from '@godwit/broker/stream-keys';
import { z } from 'zod';
import { type Route, route } from '../http/route.ts';
import { done } from './done.ts';
import {
  definitionRoutes,
  named,
  settingsShape,
  withOrigin,
} from './settings/definition-routes.ts';
import { nextCursor, shownMessage, storedMessageShape } from './stored-message.ts';

const queue = z.object({
  name: z.string(),
  state: z.enum(['active', 'gone']).describe('`gone`: no longer defined; its jobs are kept.'),
  isStored: z.boolean().describe('It was defined through the API, not in the file.'),
  ...settingsShape(queueKeys),
  waitingMessages: z.int().describe('Jobs that are neither done nor dead.'),
  inflightMessages: z.int().describe('The waiting jobs that a worker has.'),
  bytes: z.int(),
  oldestAtMs: z.int().nullable(),
  workers: z.int(),
  deadLetters: z.int(),
  counts: z
    .record(z.string(), z.int())
    .describe('Since the start: `attempts`, `done`, `failed`, `dead`, `dropped`, `deadDropped`.'),
});

const deadLetter = z.object({
  ...storedMessageShape,
  reason: z.string(),
  attempts: z.int(),
  arrivedAtMs: z.int().describe('When the job entered the queue; `atMs` is when it died.'),
});

function action(
  method: Route['method'],
  path: string,
  summary: string,
  call: 'retry' | 'purge' | 'clearDeadLetters',
): Route {
  return route({
    method,
    path: `/queues/{name}/${path}`,
    summary,
    scope: 'write',
    answer: z.object({ count: z.int().describe('The jobs that were affected.') }),
    run: async ({ params }, { broker }) => ({
      count: await done(broker.queues[call](named(broker, 'queue', params.name).name)),
    }),
  });
}

export const queueRoutes: readonly Route[] = [
  route({
    method: 'get',
    path: '/queues',
    summary: 'Lists the work queues.',
    scope: 'read',
    answer: z.object({ items: z.array(queue) }),
    run: (_, system) => ({
      items: system.broker.queues.list().map(one => withOrigin(system, 'queue', one)),
    }),
  }),
  route({
    method: 'get',
    path: '/queues/{name}/dead-letters',
    summary: 'Lists the jobs that a queue has given up, the newest first.',
    scope: 'read',
    query: z.strictObject({
      limit: z.coerce.number().int().min(1).max(1000).default(100),
      cursor: z.string().max(100).optional().describe('The `next` of the previous answer.'),
    }),
    answer: z.object({ items: z.array(deadLetter), next: nextCursor }),
    async run({ params, query }, { broker }) {
      const { name } = named(broker, 'queue', params.name);
      const { items, next } = await done(broker.queues.deadLetters(name, query));
      return { items: items.map(shownMessage), next };
    },
  }),
  action('post', 'retry', 'Queues the dead letters again, as far as there is room.', 'retry'),
  action('post', 'purge', 'Deletes all waiting jobs of a queue.', 'purge'),
  action('delete', 'dead-letters', 'Deletes the dead letters of a queue.', 'clearDeadLetters'),
  ...definitionRoutes('queue', queue.shape),
];
