/** The route that lists what clients have last sent. */
import { z } from 'zod';
import { route } from '../../http/route.ts';
import { payloadContains, topicSearch } from '../../wording/search.ts';
import { mountPoint, tenantQuery } from '../fields/tenant-field.ts';
import { home } from '../home-field.ts';
import { pageQuery } from '../paging.ts';

const text = z.string().max(65_535);
/** Payloads that are searched before other work gets a turn. */
const searchedAtOnce = 2000;
const utf8 = new TextDecoder();

/** It is not for tenants, because a caller who is confined to one may read no payloads. */
export const lastMessagesRoute = route({
  method: 'get',
  path: '/last-messages',
  summary:
    'The last message on each of a client’s latest eight topics, connected or not, the newest first.',
  scope: 'read',
  query: z.strictObject({
    limit: pageQuery.limit,
    clientId: text.optional().describe('Without it, the messages of all clients.'),
    ...tenantQuery,
    search: text.optional().describe('Part of the topic, ignoring case, or a topic filter.'),
    find: z
      .string()
      .max(1024)
      .optional()
      .describe('Like `search`, but also finds text in the preview.'),
  }),
  answer: z.object({
    items: z.array(
      z.object({
        home,
        clientId: text,
        mountPoint,
        topic: text,
        atMs: z.int().describe('Wall time.'),
        qos: z.int().min(0).max(2),
        retain: z.boolean(),
        payloadBytes: z.int().min(0),
        previewBase64: z.base64().describe('The first 128 bytes of the payload.'),
      }),
    ),
    isKept: z.boolean().describe('False if `admin.lastMessagesBytesMax` is 0.'),
  }),
  async run({ query }, { broker, clock }) {
    const isWanted = query.search ? topicSearch(query.search) : () => true;
    const { find = '' } = query;
    const limit = find === '' ? query.limit : Number.POSITIVE_INFINITY;
    const all = await broker.lastMessages.list({ ...query, limit, isWanted });
    const hasPart = topicSearch(find);
    const found: typeof all = [];
    for (const [at, one] of all.entries()) {
      if (found.length === query.limit) break;
      if ((at + 1) % searchedAtOnce === 0) await new Promise<void>(next => clock.defer(next));
      if (hasPart(one.topic) || payloadContains(utf8.decode(one.preview), find)) found.push(one);
    }
    const items = found.map(({ preview, ...rest }) => ({
      ...rest,
      previewBase64: Buffer.from(preview).toString('base64'),
    }));
    return { items, isKept: broker.lastMessages.bytesMax > 0 };
  },
});
