/** Decides whether the overview may reassure. An unknown fact is undefined, and never reassures. */
import type { Alarm, RefusedAnswer } from '@godwit/admin';
import { type ApiItem, lostConnections } from '@godwit/admin/internal';
import type { ClientDepartures } from '@godwit/broker/internal';
import { isSolved } from './refusal-fix.ts';

type RecordedAlarm = ApiItem<'get /alarms/history'>;

/** The overview mentions a problem for this long, so that the morning shows the night. */
const recentMs = 24 * 3_600_000;

/** The alarms that have ended within the last day. @param startedAtMs when this run began */
export function recentAlarms(
  all: readonly RecordedAlarm[],
  nowMs: number,
  startedAtMs: number,
): RecordedAlarm[] {
  return all.filter(({ state, lastAtMs, clearedAtMs = lastAtMs }) => {
    const endMs = state === 'interrupted' ? startedAtMs : clearedAtMs;
    return state !== 'raised' && nowMs - endMs < recentMs;
  });
}

/** The clients that have lost more than one connection within the last day. */
export function unsteadyClients(
  all: readonly ClientDepartures[],
  nowMs: number,
): ClientDepartures[] {
  return all.filter(
    one => lostConnections(one).filter(({ atMs }) => nowMs - atMs < recentMs).length > 1,
  );
}

/** The refusals of the last day whose cause has not been removed. */
export function openRefusals(all: readonly RefusedAnswer[], nowMs: number): RefusedAnswer[] {
  return all.filter(one => !isSolved(one) && nowMs - one.lastAtMs < recentMs);
}

/** Whether all lists of problems are known and empty. */
export function areAllEmpty(...lists: (readonly unknown[] | undefined)[]): boolean {
  return lists.every(list => list?.length === 0);
}

export function dropAlarms(alarms: readonly Alarm[]): Alarm[] {
  return alarms.filter(
    ({ name, code }) =>
      name.includes('Dropped') || /-dropping$|-(letters|target)-lost$/.test(code ?? ''),
  );
}
