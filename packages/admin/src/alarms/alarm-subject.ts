/** Tells whether two alarms are about the same problem. */
import type { Alarm } from './alarm.ts';
import type { AlarmFacts, AlarmField } from './alarm-facts.ts';

/** The fields that may change while a problem lasts. */
const changing: readonly string[] = [
  'count',
  'percent',
  'error',
  'reasons',
  'holders',
  'largest',
  'commands',
  'remedy',
  'sickNode',
  'source',
  'times',
] satisfies AlarmField[];

/** A key that stays the same while the alarm's problem lasts. */
export function alarmSubject({ name, code, facts = {}, message }: Alarm): string {
  // An older version or an embedding program gives only a sentence, whose numbers may change.
  if (code === undefined)
    return `${name} ${message}`.replace(/(?<=[ (])\d[\d,.]*(?=[ %)]|$)/g, '#');
  // The alarm is about many logins, and its facts name only the first to end.
  if (name === 'login') return code;
  const lasting = Object.entries(facts).filter(
    ([field, value]) => value !== undefined && !changing.includes(field),
  );
  return JSON.stringify([code, lasting.sort(([a], [b]) => a.localeCompare(b))]);
}

/** The lasting facts in a text that ends with an {@link alarmSubject}; none if it has none, or was cut. */
export function factsOfSubject(subject: string): AlarmFacts {
  try {
    return Object.fromEntries(JSON.parse(subject.slice(subject.indexOf('[')))[1]);
  } catch {
    return {};
  }
}

/** Whether two homes report one problem. Only the sentences can tell if a home sends no codes. */
export function isSameAlarm(a: Alarm, b: Alarm): boolean {
  if (a.code === undefined || b.code === undefined) return a.message === b.message;
  if (a.facts?.client !== b.facts?.client) return false;
  return (
    a.code === b.code && a.facts?.error === b.facts?.error && alarmSubject(a) === alarmSubject(b)
  );
}
