/** The schema of the table `[threads]`. */
import { z } from 'zod';
import type { ThreadsConfig } from '../config.ts';

const threadsMax = 64;

export const threads: z.ZodOptional<z.ZodType<ThreadsConfig>> = z
  .strictObject({
    homes: z
      .int()
      .min(1)
      .max(threadsMax)
      .default(1)
      .describe(
        'Threads that route messages, each for a share of the sessions. After a change, the next ' +
          'start moves the stored sessions.',
      ),
    doors: z
      .union([z.enum(['auto']), z.int().min(0).max(threadsMax)])
      .default('auto')
      .describe(
        'Threads that handle TLS and WebSocket for the homes. `auto` starts none for one home, ' +
          'else one for each home, up to 8 and the number of cores.',
      ),
  })
  .optional()
  .describe('Uses several cores of one Linux machine.');
