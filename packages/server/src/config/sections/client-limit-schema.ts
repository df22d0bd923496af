/** The schema of `[[clientLimits]]`. */
import {
  type ClientLimitRule,
  clientLimitKinds,
  clientLimitNames,
  clientLimitRulesMax,
  limitRanges,
} from '@godwit/broker';
import { z } from 'zod';

const limits = clientLimitNames.map(name => {
  const [min, max] = limitRanges[name];
  return [
    name,
    z.int().min(min).max(max).optional().describe(`Overrides \`limits.${name}\`.`),
  ] as const;
});

export const clientLimits: z.ZodType<readonly ClientLimitRule[] | undefined> = z
  .array(
    z.strictObject({
      kind: z
        .enum(clientLimitKinds)
        .describe('A client identifier overrides a user name, which overrides a group.'),
      value: z.string().min(1).max(65_535).describe('The group, user name or client identifier.'),
      ...Object.fromEntries(limits),
    }),
  )
  .min(0)
  .max(clientLimitRulesMax)
  .optional()
  .describe(
    'Limits for single clients, users and groups. Each matching client gets the full amount.',
  );
