/** The schema of `[[schemas]]`. */
import { z } from 'zod';
import { pathLengthMax, type SchemaConfig } from '../config.ts';

export const schemasMax = 256;

const table = z.strictObject({
  name: z
    .string()
    .min(1)
    .max(64)
    .describe('Shown with each mismatch: letters, digits, `.`, `_` and `-`.'),
  filter: z
    .string()
    .min(1)
    .max(8192)
    .describe('The schema checks the payloads of the topics that match this filter.'),
  file: z
    .string()
    .min(1)
    .max(pathLengthMax)
    .optional()
    .describe('A JSON Schema of a draft from 04 to 2020-12. It is read again when it changes.'),
  schema: z
    .string()
    .min(1)
    .max(131_072)
    .optional()
    .describe('The JSON Schema as text, in place of `file`.'),
  onMismatch: z
    .enum(['refuse', 'mark'])
    .default('refuse')
    .describe(
      '`refuse` publishes the message only below `$rejected/`. `mark` delivers it with the user property `schema-error`.',
    ),
  bytesMax: z
    .int()
    .min(1)
    .max(1_048_576)
    .default(65_536)
    .describe('A larger payload does not match.'),
});

export const schemas: z.ZodOptional<z.ZodType<readonly SchemaConfig[]>> = z
  .array(table)
  .min(0)
  .max(schemasMax)
  .optional()
  .describe('Checks payloads against a JSON Schema. The first table whose filter matches applies.');
