/** The schema of `[presence]`. */
import { type PresenceOptions, presenceRanges } from '@godwit/broker';
import { z } from 'zod';

function seconds(name: keyof typeof presenceRanges): z.ZodInt {
  const [min, max] = presenceRanges[name];
  return z.int().min(min).max(max);
}

export const presence: z.ZodType<PresenceOptions | undefined> = z
  .strictObject({
    keepSeconds: seconds('keepSeconds')
      .default(604_800)
      .describe('How long the record of an offline client is kept.'),
    offlineDelaySeconds: seconds('offlineDelaySeconds')
      .default(0)
      .describe('A client that returns within this time is never shown as offline.'),
    emqxTopics: z
      .boolean()
      .default(false)
      .describe(
        'Also publishes each change to `$SYS/brokers/godwit/clients/ID/connected` or `…/disconnected`.',
      ),
  })
  .optional()
  .describe(
    'With this table, each client has a retained record under `$presence/` that says whether it is online.',
  );
