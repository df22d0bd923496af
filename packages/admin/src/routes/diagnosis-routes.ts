/** Routes that find and contain trouble: refusals, busy clients and their limits, certificates. */

import { isDeepStrictEqual } from 'node:util';
import type { ClientLimitRule, RefusalEntry } from '@godwit/broker';
import {
  clientLimitFault,
  clientLimitKinds,
  clientLimitNames,
  clientLimitRanges,
  refusalKinds,
  tenantOnlyLimitNames,
  trafficCounters,
} from '@godwit/broker/internal';
import { parseTopicFilter, topicMatchesFilter } from '@godwit/protocol';
import { z } from 'zod';
import { noteChanges } from '../audit-entry.ts';
import type { CertificateAnswer, ClientLimitAnswer, RefusedAnswer } from '../broker-answers.ts';
import { certificateState, certificateStates } from '../certificates.ts';
import { Problem } from '../http/problem.ts';
import { route } from '../http/route.ts';
import type { SettingName } from '../setting-store.ts';
import { topicSearch } from '../wording/search.ts';
import { rulePlace } from './fields/rule-place-field.ts';
import { home } from './home-field.ts';
import { missingRights } from './missing-rights.ts';
import { pageOf, pageQuery } from './paging.ts';
import { changeSettings } from './settings/setting-routes.ts';

const name = z.string().max(65_535);
const client = { home, clientId: z.string(), username: z.string().nullable(), address: z.string() };
const counts = z.object(shapeOf(trafficCounters, () => z.number()));
const rule = z.strictObject({
  kind: z.enum(clientLimitKinds),
  value: name.min(1).describe('A client identifier, a user name, a group or a mount point.'),
  stored: z.boolean().optional().describe('Without it, a change lasts until a reload or restart.'),
  ...shapeOf(clientLimitNames, key =>
    z
      .int()
      .min(clientLimitRanges[key][0])
      .max(clientLimitRanges[key][1])
      .optional()
      .describe(
        tenantOnlyLimitNames.includes(key)
          ? `Only for a mount point: like \`limits.${key}\`, for one tenant.`
          : `Like \`limits.${key}\`, for these clients.`,
      ),
  ),
});

export const refusal = z.object({
  kind: z.enum(refusalKinds),
  cause: z.string().describe('See the reference of codes.'),
  mistake: z.string().optional().describe('The exact mistake; see the reference of codes.'),
  reason: z.string(),
  advice: z.string().describe('What to change.'),
  ...client,
  topic: z.string(),
  detail: z.string().describe('The exact fault, such as the rule or the schema’s error.'),
  logins: z
    .array(z.string())
    .optional()
    .describe('Why a login was refused; see the reference of codes.'),
  rulePlace,
  willTopic: z.string().optional().describe('The topic of a refused will.'),
  sessionOwner: z.string().optional().describe('The other user to whom the session belongs.'),
  topics: z
    .array(z.string())
    .optional()
    .describe('The last 32 refused topics, if there are several.'),
  hasMoreTopics: z.boolean().optional().describe('`topics` lacks earlier topics.'),
  isUserAdded: z.boolean().optional().describe('The unknown user has been added since.'),
  count: z.int(),
  firstAtMs: z.number(),
  lastAtMs: z.number().describe('When it last happened.'),
  missing: z
    .array(
      z.object({
        action: z.string(),
        topic: z.string(),
        deniedBy: z
          .string()
          .nullable()
          .describe('The place of the rule that denies it; null if no rule allows it.'),
        rulePlace,
      }),
    )
    .optional()
    .describe('The rights that the client lacks now; empty if the rules now allow the request.'),
}) as z.ZodType<RefusedAnswer>;

const settingOf = ({ kind, value }: ClientLimitRule): SettingName => ({
  kind: 'client-limits',
  name: `${kind}:${value}`,
});

function shapeOf<Key extends string, Schema>(
  keys: readonly Key[],
  schemaOf: (key: Key) => Schema,
): Record<Key, Schema> {
  return Object.fromEntries(keys.map(key => [key, schemaOf(key)])) as Record<Key, Schema>;
}

function textsOf({
  clientId,
  username,
  address,
  topic,
  topics = [],
  detail,
}: RefusalEntry): string[] {
  // A device whose certificate was refused has its name only in the detail.
  return [clientId || detail, username ?? '', address, topic, ...topics];
}

/** Whether a text of a refusal is `whole`. The broker cuts such texts after 256 characters. */
function standsFor(kept: string, whole: string): boolean {
  return kept === whole || (kept.length > 256 && whole.startsWith(kept.slice(0, 255)));
}

/** The filter that somebody means who uses `*` as a wildcard. */
function withWildcards(filter: string): string {
  return filter.replace(/[^/]*\*$/, '#').replace(/[^/]*\*(?=\/)/g, '+');
}

function isAbout(
  { kind, mistake, topic, topics = [], willTopic = '' }: RefusalEntry,
  wanted: string,
): boolean {
  const meant = mistake === 'star-in-filter' ? withWildcards(topic) : topic;
  const parsed = kind === 'subscribe' ? parseTopicFilter(meant) : null;
  if (parsed && topicMatchesFilter(wanted, parsed.filter)) return true;
  return [topic, willTopic, ...topics].some(one => standsFor(one, wanted));
}

export const diagnosisRoutes = [
  route({
    method: 'get',
    path: '/refused',
    summary: 'Recent refusals, forced disconnects and dropped messages, newest first.',
    scope: 'read',
    query: z.strictObject({
      limit: pageQuery.limit,
      offset: pageQuery.offset,
      kind: z.enum(refusalKinds).optional(),
      search: name
        .optional()
        .describe('Part of a client identifier, user name, address or topic, or a topic filter.'),
      find: name.optional().describe('Like `search`, but in any case.'),
      clientId: name.optional().describe('Exactly this client.'),
      topic: name
        .optional()
        .describe('Messages and wills on this topic, and filters that match it.'),
      missing: z
        .stringbool()
        .optional()
        .describe('Adds `missing` to the refusals by access rules.'),
    }),
    answer: pageOf(refusal),
    async run({ query }, system) {
      const { kind, search = '', find = '', clientId, topic, offset, limit, missing } = query;
      await system.broker.refusals.record.restored;
      const found = system.broker.refusals
        .list()
        .filter(one => kind === undefined || one.kind === kind)
        .filter(one => clientId === undefined || standsFor(one.clientId, clientId))
        .filter(one => topic === undefined || isAbout(one, topic))
        .filter(one => textsOf(one).some(topicSearch(search, true)))
        .filter(one => textsOf(one).some(topicSearch(find)));
      const end = offset + limit;
      const items: RefusedAnswer[] = [];
      for (const one of found.slice(offset, end)) {
        const isUserAdded =
          one.logins?.includes('unknown-user') &&
          system.users?.get(one.username ?? '') !== undefined;
        items.push({
          ...one,
          ...(isUserAdded && { isUserAdded }),
          ...(missing && { missing: await missingRights(one, system) }),
        });
      }
      return { items, next: end < found.length ? end : null };
    },
  }),
  route({
    method: 'get',
    path: '/traffic',
    summary: 'Measures the connected clients for one second, and lists the busiest.',
    scope: 'read',
    query: z.strictObject({
      sort: z.enum(trafficCounters).default('messagesIn').describe('The counter to sort by.'),
      limit: pageQuery.limit,
      clientId: name.optional(),
    }),
    answer: z.object({
      items: z.array(
        z.object({
          ...client,
          total: counts.describe('Since the client connected.'),
          perSecond: counts,
        }),
      ),
    }),
    run: async ({ query }, { broker }) => ({ items: await broker.traffic(query) }),
  }),
  route({
    method: 'get',
    path: '/client-limits',
    summary: 'The limits of single clients, users, groups and tenants.',
    scope: 'read',
    answer: z.object({ items: z.array(rule) }),
    run: (_, { broker, settings }) => ({
      items: broker.clientLimits.map((one): ClientLimitAnswer => {
        const isStored = isDeepStrictEqual(settings?.get(settingOf(one))?.document, { ...one });
        return isStored ? { ...one, stored: true } : one;
      }),
    }),
  }),
  route({
    method: 'put',
    path: '/client-limits',
    summary: 'Replaces one rule. A rule without limits is removed.',
    scope: 'write',
    body: rule,
    async run(input, system) {
      const { broker } = system;
      const { stored, ...body } = input.body;
      input.note(input.body);
      const before =
        broker.clientLimits.find(one => one.kind === body.kind && one.value === body.value) ?? null;
      const hasLimits = clientLimitNames.some(key => key in body);
      const fault = hasLimits && clientLimitFault(body, broker.tenants.mountPoints);
      if (fault) throw Problem.invalid(`${fault.field} ${fault.message}`, [fault]);
      if (stored) {
        const change = { ...settingOf(body), document: hasLimits ? body : null };
        await changeSettings(input, system, [change]);
      }
      const rules = broker.clientLimits.filter(
        one => one.kind !== body.kind || one.value !== body.value,
      );
      if (hasLimits) rules.push(body);
      try {
        broker.setClientLimits(rules);
      } catch (error) {
        throw error instanceof RangeError ? new Problem(400, error.message) : error;
      }
      if (!stored)
        noteChanges(input.note, [{ ...settingOf(body), before, after: hasLimits ? body : null }]);
    },
  }),
  route({
    method: 'get',
    path: '/certificates',
    summary: 'The certificates and revocation lists that the listeners use, and when they expire.',
    scope: 'read',
    answer: z.object({
      items: z.array(
        z.object({
          home,
          file: z.string().describe('The path of the file.'),
          names: z.string().describe('The names that it is valid for.'),
          authority: z.string().optional().describe('The root that devices must trust, in PEM.'),
          isRevocationList: z.boolean().optional().describe('True for a revocation list.'),
          validFromMs: z.int(),
          expiresAtMs: z.int(),
          state: z.enum(certificateStates),
        }),
      ),
    }),
    run: (_, system) => ({
      items: (system.certificates?.() ?? []).map(
        (one): CertificateAnswer => ({
          ...one,
          state: certificateState(one, system.clock.wallMs()),
        }),
      ),
    }),
  }),
];
