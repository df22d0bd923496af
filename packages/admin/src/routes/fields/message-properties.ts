/** The MQTT 5 properties of a message, as JSON. */
import { isValidTopicName } from '@godwit/protocol';
import { z } from 'zod';

const bytesMax = 65_535;

// [MQTT-1.5.4-1] [MQTT-1.5.4-2]
const text = z
  .string()
  .max(bytesMax)
  .refine(
    value => value.isWellFormed() && !value.includes('\0') && Buffer.byteLength(value) <= bytesMax,
    'expected at most 65,535 bytes of UTF-8 without U+0000',
  );

type Pairs = readonly (readonly [string, string])[];
// Generators of clients fail on the JSON Schema of a tuple, and leave `readOnly` fields out of requests.
const pairs = z.array(z.array(text).length(2)) as z.ZodType as z.ZodType<Pairs, Pairs>;

/** The properties that a retained message keeps unchanged. */
export const lastingProperties = {
  payloadFormatIndicator: z
    .literal([0, 1])
    .optional()
    .describe('1 says that the payload is UTF-8.'),
  contentType: text.optional().describe('Such as `application/json`.'),
  responseTopic: text
    .refine(isValidTopicName, 'expected a topic without + and #')
    .optional()
    .describe('The topic for the reply.'),
  correlationData: z
    .base64()
    .max((bytesMax / 3) * 4)
    .optional()
    .describe('Bytes that the reply repeats, in Base64.'),
  userProperties: pairs.optional().describe('Pairs of a name and a value. A name may repeat.'),
};

/** Topic aliases and subscription identifiers belong to one connection, so a message has neither. */
export const messageProperties = z.strictObject({
  ...lastingProperties,
  messageExpiryInterval: z
    .int()
    .min(0)
    .max(0xffff_ffff)
    .optional()
    .describe('Seconds after which the message is no longer delivered.'),
});

export function decodedProperties({
  correlationData: data,
  ...rest
}: z.infer<typeof messageProperties> = {}) {
  return { ...rest, correlationData: data === undefined ? undefined : Buffer.from(data, 'base64') };
}
