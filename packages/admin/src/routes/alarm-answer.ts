/** An alarm, as the API describes it. */
import { z } from 'zod';
import type { Alarm } from '../alarms/alarm.ts';
import { home } from './home-field.ts';

export const alarmAnswer = z.object({
  home,
  name: z.string(),
  severity: z.enum(['warning', 'critical']),
  code: z
    .string()
    .optional()
    .describe('The exact problem; see the reference of codes. An older node sends none.'),
  facts: z
    .record(z.string(), z.unknown())
    .optional()
    .describe('What the alarm concerns. The fields depend on the code.'),
  message: z.string().describe('What is wrong.'),
  nextStep: z.string().optional().describe('What to do about it.'),
  since: z.iso.datetime().optional().describe('When it was first noticed.'),
}) as z.ZodType<Alarm>;
