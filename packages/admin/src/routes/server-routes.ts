/** Routes for the server's status, metrics and audit log. */

import { z } from 'zod';
import type { MetricAnswer, StatusAnswer } from '../broker-answers.ts';
import { route } from '../http/route.ts';
import { measuredAlarms } from '../metrics/alarm-metrics.ts';
import { measure } from '../metrics/measure.ts';
import type { Measurement } from '../metrics/metric.ts';
import { holdersForStatus } from '../stats/large-holders.ts';
import type { StorageFacts } from '../storage-facts.ts';
import { pageOf, pageQuery } from './paging.ts';
import { searchAudit } from './search-audit.ts';

const metric = z.object({
  name: z.string(),
  type: z.enum(['counter', 'gauge', 'histogram']).describe('The type in Prometheus.'),
  help: z.string().describe('What the metric measures.'),
  values: z
    .array(
      z.object({
        labels: z.record(z.string(), z.string()).describe('The labels of the series.'),
        value: z.number(),
      }),
    )
    .describe('One value for each set of labels. Empty for a histogram.'),
  histogram: z
    .object({
      count: z.int(),
      sum: z.number().describe('The sum of all observations.'),
      buckets: z
        .array(
          z.object({ upTo: z.number().describe('The upper bound of the bucket.'), count: z.int() }),
        )
        .describe('The buckets are not cumulative. Larger values are only in `count`.'),
    })
    .nullable()
    .describe('Null for the other types.'),
});

/** A measurement as `GET /metrics` reports it. */
export function shownMetric({ info: { name, type, help }, values }: Measurement): MetricAnswer {
  const info = { name, type, help };
  if (!('bounds' in values)) return { ...info, values: [...values], histogram: null };
  const { count, sum, bounds, counts } = values;
  const buckets = bounds.map((upTo, at) => ({ upTo, count: counts[at] }));
  return { ...info, values: [], histogram: { count, sum, buckets } };
}

export const serverRoutes = [
  route({
    method: 'get',
    path: '/status',
    summary: 'The status of the server.',
    scope: 'read',
    answer: z.object({
      version: z.string(),
      phase: z
        .enum(['starting', 'running', 'closing'])
        .describe('Whether the server serves clients yet.'),
      storage: z
        .enum(['ready', 'full', 'stalled', 'failed'])
        .nullable()
        .describe('Null without a data directory.'),
      uptimeSeconds: z.number().describe('The time since the start.'),
      listeners: z.array(z.string()).describe('The URLs for clients.'),
      nativeTcp: z
        .boolean()
        .describe('Whether a listener has the driver `native`, by its configuration or by itself.'),
      homes: z.int().optional().describe('The number of homes, if there are several.'),
      memory: z
        .object({
          budgetBytes: z.number().describe('The whole budget.'),
          fixedBytes: z.number().describe('The memory for code and threads.'),
          poolBytes: z.number().describe('The memory that all holders share.'),
          cacheBytes: z.number().describe('The size of the caches.'),
          holders: z.record(z.string(), z.number()).describe('Bytes by kind of data.'),
          heapOption: z
            .string()
            .optional()
            .describe('The option that Node needs, while its heap is too small.'),
        })
        .optional()
        .describe(
          'The memory budget, the pool that all kinds of data share, and the bytes of each.',
        ),
      largestHolders: z
        .array(
          z.object({
            kind: z.enum(['session', 'user', 'subtree']),
            name: z.string(),
            bytes: z.number(),
            count: z.int(),
            longestQueue: z
              .int()
              .optional()
              .describe('The messages in the longest queue of a user’s sessions.'),
            description: z.string(),
            command: z.string().nullable().describe('The command line that frees the memory.'),
          }),
        )
        .optional()
        .describe(
          'Who holds the most memory, and the commands that free it. Empty while half of the pool is free.',
        ),
      lastBackupAt: z
        .string()
        .nullable()
        .optional()
        .describe(
          'The time of the last verified backup, in ISO 8601. Null if the broker has found none, and absent without `storage.backup` or until its folder has been read.',
        ),
      standby: z
        .enum(['present', 'gone', 'none'])
        .optional()
        .describe(
          'Whether a second broker stands by on the database. `gone` means that this broker has had a partner. Absent without `storage.url`.',
        ),
      hasUsers: z.boolean().describe('Whether there is an authenticator `store`, for `/users`.'),
    }),
    run: async (
      _,
      { broker, version, urls, isNative, users, storageFacts },
    ): Promise<StatusAnswer> => ({
      version,
      phase: broker.inspector.phase,
      storage: broker.inspector.storage ?? null,
      uptimeSeconds: Math.round(process.uptime()),
      listeners: urls(),
      nativeTcp: isNative(),
      hasUsers: users !== null,
      lastBackupAt: lastBackupAt(storageFacts?.()?.backup),
      standby: storageFacts?.()?.database?.standby,
      memory: broker.memory,
      largestHolders: await holdersForStatus(broker),
    }),
  }),
  route({
    method: 'get',
    path: '/metrics',
    summary: 'The metrics as JSON. `/metrics` outside the API has them for Prometheus.',
    scope: 'read',
    answer: z.object({ items: z.array(metric) }),
    run: async (_, system, { process, view }) => ({
      items: [...(await measure(system, process)), ...measuredAlarms(view.alarms())].map(
        shownMetric,
      ),
    }),
  }),
  route({
    method: 'get',
    path: '/audit',
    summary:
      'Changes with their values before and after, publishes, sign-ins and traces, the newest first. A page ends early after 10,000 changes.',
    scope: 'read',
    query: z.strictObject({
      ...pageQuery,
      search: z
        .string()
        .optional()
        .describe(
          'Part of the author or of an entry’s text, ignoring case. Only the matching changes are listed.',
        ),
    }),
    answer: pageOf(
      z.object({
        time: z.iso.datetime(),
        who: z.string().describe('The token, the user, or an anonymous caller’s address.'),
        address: z.string(),
        claimedAddress: z.string().optional().describe('What a proxy’s header says; not verified.'),
        method: z
          .string()
          .describe('The HTTP method, `PUBLISH` for MQTT, or `RELOAD` for changed files.'),
        path: z.string().describe('The path of the request.'),
        status: z.int().describe('The HTTP status.'),
        details: z
          .record(z.string(), z.unknown())
          .describe('The request’s parameters, without secrets.'),
        changes: z
          .array(
            z.object({
              kind: z.string(),
              name: z.string(),
              before: z.unknown(),
              after: z.unknown(),
            }),
          )
          .optional()
          .describe('`before` is null for what was added, and `after` for what was removed.'),
      }),
    ),
    async run({ query }, { clock }, { auditLog, pager }) {
      const all = await auditLog.entries();
      const entries = query.search ? await searchAudit(all, query.search, clock) : all;
      return pager.page(
        { name: 'audit', items: () => entries, weightOf: one => one.changes?.length ?? 0 },
        query,
      );
    },
  }),
];

function lastBackupAt(backup: StorageFacts['backup']): StatusAnswer['lastBackupAt'] {
  if (backup?.verifiedAtMs === undefined) return undefined;
  return backup.verifiedAtMs === 0 ? null : new Date(backup.verifiedAtMs).toISOString();
}
