/** The schema of `[topics]`. */
import { stampFields, type TopicRules } from '@godwit/broker';
import { z } from 'zod';

const rulesMax = 64;
const topic = z.string().min(1).max(65_535);

export const topics: z.ZodType<TopicRules | undefined> = z
  .strictObject({
    controlCharacters: z
      .enum(['allow', 'refuse'])
      .optional()
      .describe(
        'What happens to a message whose topic has a control character, such as `\\r`. ' +
          'Mosquitto’s clients disconnect when they receive one. `allow`, the default, logs a ' +
          'warning. `refuse` drops the message, and answers with 0x90.',
      ),
    delayMaxSeconds: z
      .int()
      .min(1)
      .max(4_294_967)
      .optional()
      .describe('Enables `$delayed/SECONDS/topic` up to this delay.'),
    rewrite: z
      .array(
        z.strictObject({
          from: topic.describe('A topic filter.'),
          to: topic.describe('The new topic; `{1}` stands for the match of the first wildcard.'),
        }),
      )
      .min(0)
      .max(rulesMax)
      .optional()
      .describe('Rewrites the topics that clients publish and subscribe to. The first match wins.'),
    subscribe: z
      .array(
        z.strictObject({
          filter: topic.describe(
            'A topic filter, which may contain `{clientId}` and `{username}`.',
          ),
          qos: z
            .int()
            .min(0)
            .max(2)
            .optional()
            .describe('The QoS of the subscription; 0 if not given.'),
        }),
      )
      .min(0)
      .max(rulesMax)
      .optional()
      .describe('Subscriptions that each client gets when it connects.'),
    stamp: z
      .array(
        z.strictObject({
          filter: topic.describe('A topic filter.'),
          fields: z
            .array(z.enum(stampFields))
            .min(0)
            .max(3)
            .optional()
            .describe('Of `clientId`, `username` and `time`; all three if not given.'),
          attributes: z
            .array(z.string().min(1).max(255))
            .min(0)
            .max(rulesMax)
            .optional()
            .describe('Verified attributes, each sent as `$attr.NAME`.'),
        }),
      )
      .min(0)
      .max(rulesMax)
      .optional()
      .describe(
        'Adds the sender and the time to clients’ messages, as user properties. The first match wins.',
      ),
  })
  .optional()
  .describe(
    'Control characters, delayed publishing, topic rewriting, automatic subscriptions and stamps.',
  );
