/** The route that lists the clients that are away. */

import { z } from 'zod';
import { route } from '../http/route.ts';
import { mountPoint, tenantQuery } from './fields/tenant-field.ts';
import { home } from './home-field.ts';
import { connectedPrograms, programOf } from './leftovers.ts';
import { pageQuery } from './paging.ts';

/** Sorting holds the requested page and all earlier ones. */
const offsetMax = 100_000;

export const offlineRoute = route({
  method: 'get',
  path: '/offline-clients',
  summary:
    'The offline clients that have a session, a presence record or, without presence, a recent departure, the longest offline first.',
  scope: 'read',
  isForTenants: true,
  query: z.strictObject({
    limit: pageQuery.limit,
    ...tenantQuery,
    offset: z.coerce.number().int().min(0).max(offsetMax).default(0),
    find: z
      .string()
      .optional()
      .describe(
        'Part of the client identifier, user name, mount point or last address, ignoring case.',
      ),
    clientId: z.string().optional().describe('Exactly this client.'),
    descending: z.stringbool().optional().describe('Begins with the client that left last.'),
    leftovers: z
      .stringbool()
      .optional()
      .describe(
        'Only, or without, the earlier random identifiers of programs that are connected again.',
      ),
  }),
  answer: z.object({
    items: z.array(
      z.object({
        home,
        clientId: z.string(),
        mountPoint,
        username: z.string().nullable(),
        address: z.string().nullable(),
        sinceMs: z.number().nullable().describe('When it left; null if that is not known.'),
        reason: z.string().nullable(),
        hasSession: z.boolean().describe('Whether the broker still keeps its session.'),
      }),
    ),
    next: z.int().nullable(),
    total: z.int(),
    isPartial: z.boolean().optional().describe('A home has not sent its presence records in time.'),
  }),
  async run({ query }, system) {
    // With several homes, the first home adds the programs of all homes to the query.
    const { leftovers, programs } = query as typeof query & { programs?: readonly string[] };
    const connected = new Set(
      leftovers === undefined ? [] : (programs ?? (await connectedPrograms(system))),
    );
    const end = query.offset + query.limit;
    const { items, total, isWhole } = await system.broker.inspector.offline({
      ...query,
      limit: end,
      isWanted: one =>
        leftovers === undefined ||
        leftovers === connected.has(programOf(one.clientId, one.username, one.address)),
    });
    return {
      items: items.slice(query.offset),
      next: end < total ? end : null,
      total,
      ...(!isWhole && { isPartial: true }),
    };
  },
});
