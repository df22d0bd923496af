/** The schema of the field `home` in answers. */
import { z } from 'zod';

export const home: z.ZodOptional<z.ZodInt> = z
  .int()
  .optional()
  .describe('With several homes: the home concerned.');
