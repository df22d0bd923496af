/** Checks a payload against its topic's schema, and records, marks or readdresses a mismatch. */
import type { UserProperty } from '@godwit/protocol';
import { publishedMessage } from '../hooks/hook-arguments.ts';
import { encodeUserProperties, type MessageInit } from '../message/encode-message.ts';
import { Message } from '../message/message.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { RefusalLog, RefusedClient } from '../refusals/refusal-log.ts';
import { rejectedPrefix } from '../routing/reserved-topic.ts';
import { printable } from '../routing/topic-text.ts';
import type { PayloadSchema } from '../schemas/payload-schemas.ts';
import { isStampName } from './stamper.ts';

export interface SchemaContext {
  readonly metrics: Metrics;
  readonly refusals: RefusalLog;
}

export interface Mismatch {
  readonly schema: PayloadSchema;
  /** The first error, short and printable. */
  readonly error: string;
  /** False if the message is only marked. */
  readonly isRefused: boolean;
}

/** Upper bound on an error before escaping, in characters. */
const errorLengthMax = 200;
const topicBytesMax = 65_535;
/** The sender of messages that no client has published. */
export const noClient: RefusedClient = { clientId: '' };

/** @returns null if the payload matches, or if it only removes a retained message */
export function mismatchOf(
  schema: PayloadSchema | null,
  payload: Uint8Array,
  retain: boolean,
): Mismatch | null {
  if (schema === null || (retain && payload.length === 0)) return null;
  const error = schema.check(payload);
  if (error === null) return null;
  const isRefused = schema.onMismatch === 'refuse';
  return { schema, error: printable(error, errorLengthMax), isRefused };
}

export function mismatchText({ schema, error }: Mismatch): string {
  return `schema ${schema.name}: ${error}`;
}

/** Counts a mismatch, and shows it among the refusals. */
export function recordMismatch(
  { metrics, refusals }: SchemaContext,
  mismatch: Mismatch,
  client: RefusedClient,
  topic: string,
): void {
  if (mismatch.isRefused) metrics.schemaRefused += 1;
  else metrics.schemaMarked += 1;
  const detail = `${mismatch.isRefused ? '' : 'delivered with a mark; '}${mismatchText(mismatch)}`;
  refusals.note(client, { cause: 'schema', topic, detail });
  refusals.add('publish', 'schema', client, topic);
}

/** A copy of a message with the user property `schema-error`. */
export function marked(message: Message, { error }: Mismatch): Message {
  const copy = new Message('live');
  copy.setWithProperties(message, encodeUserProperties([['schema-error', error]]));
  copy.expiresAtMs = message.expiresAtMs;
  copy.account = message.account;
  return copy;
}

/** The copy of a refused message for `$rejected/`; null if its topic would be too long. */
export function rejectedCopy(message: Message, { error }: Mismatch): MessageInit | null {
  if (rejectedPrefix.length + message.topicEnd - message.topicStart > topicBytesMax) return null;
  const { topic, payload, qos, properties: all = {} } = publishedMessage(message);
  const { messageExpiryInterval: _, userProperties: given = [], ...properties } = all;
  const userProperties: UserProperty[] = [
    ...given.filter(([name]) => name !== 'reason' && !isStampName(name)),
    ['reason', error],
    ['$clientid', message.publisher],
  ];
  return {
    topic: rejectedPrefix + topic,
    payload,
    qos,
    retain: false,
    properties: { ...properties, userProperties },
  };
}
