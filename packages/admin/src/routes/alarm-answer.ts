/** An alarm, as the API describes it. */
import { z } from 'zod';
import type { Alarm } from '../alarm.ts';
import { home } from './home-field.ts';

export const alarmAnswer = z.object({
  home,
  name: z.string(),
  severity: z.enum(['warning', 'critical']),
  message: z.string().describe('What is wrong.'),
  nextStep: z.string().optional().describe('What to do about it.'),
  since: z.iso.datetime().optional().describe('When it was first noticed.'),
}) as z.ZodType<Alarm>;
