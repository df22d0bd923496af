/** The schemas of the fields that responses gain with several homes. */
import { z } from 'zod';

export const home = z.int().optional().describe('With several homes: the home concerned.');

export const missingHomes = z
  .array(z.int())
  .optional()
  .describe('The homes that gave no answer, so the result is incomplete.');
