/** How the API shows a message of a stream or a dead letter of a work queue. */
import { isUtf8 } from 'node:buffer';
import type { StoredMessage } from '@godwit/broker';
import { z } from 'zod';
import type { MessageAnswer } from '../../answers.ts';

export const storedMessageShape = {
  offset: z.int(),
  atMs: z.int(),
  topic: z.string(),
  payload: z.string(),
  encoding: z.enum(['utf8', 'base64']).describe('`base64` if the payload is not UTF-8.'),
  payloadBytes: z.int(),
  qos: z.int(),
  retain: z.boolean(),
  properties: z.record(z.string(), z.unknown()).describe('Of MQTT 5; `correlationData` in Base64.'),
};

export const nextCursor = z
  .string()
  .nullable()
  .describe('The `cursor` for the next page; null at the end. A page before it may be empty.');

export function shownMessage<Message extends StoredMessage>(
  message: Message,
): MessageAnswer<Message> {
  const { payload, properties } = message;
  const encoding = isUtf8(payload) ? 'utf8' : 'base64';
  const { correlationData: data } = properties;
  return {
    ...message,
    payload: Buffer.from(payload).toString(encoding),
    encoding,
    payloadBytes: payload.length,
    properties: { ...properties, correlationData: data && Buffer.from(data).toString('base64') },
  };
}
