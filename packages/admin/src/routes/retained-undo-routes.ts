/** Routes that remove chosen retained messages and put them back. The caller keeps the copies. */
import type { Broker, RetainedInfo } from '@godwit/broker';
import { z } from 'zod';
import { route } from '../http/route.ts';
import { decodedProperties, lastingProperties } from './fields/message-properties.ts';
import { checkedTopic, isListedHere, publishAtOnce } from './message-routes.ts';

const topicsMax = 1000;
/** Upper bound on the copies that one home returns, in characters of JSON. */
const copiesLengthMax = 8 * 1024 * 1024;

const text = z.string().max(65_535);
const copy = z.strictObject({
  topic: text,
  payloadBase64: z.base64().min(1),
  qos: z.literal([0, 1, 2]),
  expiresAtMs: z.number().min(0).describe('Wall time; 0: never.'),
  properties: z.object(lastingProperties),
});
type Copy = z.infer<typeof copy>;

export const retainedUndoRoutes = [
  route({
    method: 'post',
    path: '/retained/remove',
    summary: 'Removes the retained messages of up to 1,000 topics, and returns copies of them.',
    scope: 'write',
    body: z.strictObject({ topics: z.array(text).max(topicsMax) }),
    answer: z.object({
      removed: z.int(),
      copies: z.array(copy).describe('Up to 8 MiB from each home; further messages have no copy.'),
    }),
    async run({ body: { topics }, note }, { broker }) {
      note({ count: topics.length, topics: topics.slice(0, 10) });
      const copies: Copy[] = [];
      let room = copiesLengthMax;
      let removed = 0;
      for (const topic of topics.map(checkedTopic)) {
        const message = broker.inspector.retainedMessage(topic);
        if (message === undefined || !isListedHere(broker, topic)) continue;
        const kept = message.payload.length < room && copyOf(broker, message);
        if (kept) room -= JSON.stringify(kept).length;
        if (kept && room >= 0) copies.push(kept);
        publishAtOnce(broker, topic, '', { retain: true });
        removed += 1;
      }
      await broker.publishDurably([]);
      return { removed, copies };
    },
  }),
  route({
    method: 'post',
    path: '/retained/restore',
    summary:
      'Publishes the copies of removed messages, unless they have expired or their topic has a new retained message.',
    scope: 'write',
    bulk: 'json',
    body: z.strictObject({
      copies: z
        .array(copy)
        .max(topicsMax)
        .describe('The copies that `POST /retained/remove` has returned.'),
    }),
    answer: z.object({
      restored: z.int().describe('The number of restored messages.'),
      refused: z
        .array(z.object({ topic: text, reason: z.string() }))
        .describe('The copies that could not be published.'),
    }),
    async run({ body: { copies }, note }, { broker, clock }) {
      note({
        count: copies.length,
        topics: copies.map(one => checkedTopic(one.topic)).slice(0, 10),
      });
      const nowMs = clock.wallMs();
      const wanted = copies.filter(
        ({ topic, expiresAtMs }) =>
          isListedHere(broker, topic) &&
          (expiresAtMs === 0 || expiresAtMs > nowMs) &&
          broker.inspector.retainedMessage(topic) === undefined,
      );
      const reasons = await Promise.all(wanted.map(one => restore(broker, one, nowMs)));
      const refused = reasons.flatMap((reason, at) =>
        reason === null ? [] : { topic: wanted[at].topic, reason },
      );
      return { restored: wanted.length - refused.length, refused };
    },
  }),
];

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');

function copyOf({ inspector }: Broker, { topic, payload, qos, expiresAtMs }: RetainedInfo): Copy {
  const {
    correlationData,
    messageExpiryInterval: _,
    ...rest
  } = inspector.retainedProperties(topic) ?? {};
  const properties = { ...rest, correlationData: correlationData && base64(correlationData) };
  return { topic, payloadBase64: base64(payload), qos, expiresAtMs, properties };
}

/** @returns why the broker has refused the message; null if it is retained again */
async function restore(broker: Broker, kept: Copy, nowMs: number): Promise<string | null> {
  const { topic, qos, expiresAtMs } = kept;
  const properties = {
    ...decodedProperties(kept.properties),
    messageExpiryInterval: expiresAtMs === 0 ? undefined : Math.ceil((expiresAtMs - nowMs) / 1000),
  };
  const payload = Buffer.from(kept.payloadBase64, 'base64');
  const { count, fault } = await broker.publishDurably([
    { topic, payload, qos, retain: true, properties },
  ]);
  return count > 0 ? null : (fault ?? 'the storage or a queue is full, or shares are moving');
}
