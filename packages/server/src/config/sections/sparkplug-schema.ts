/** The schema of `[sparkplug]`. */
import type { BrokerOptions } from '@godwit/broker';
import { z } from 'zod';

export const sparkplug: z.ZodType<BrokerOptions['sparkplug']> = z
  .strictObject({
    aware: z
      .boolean()
      .default(false)
      .describe(
        'Retains the latest NBIRTH and DBIRTH of each node and device under `$sparkplug/certificates/`.',
      ),
  })
  .optional()
  .describe('Sparkplug B, the protocol of industrial edge nodes.');
