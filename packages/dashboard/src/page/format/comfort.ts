/** Decides whether the overview may reassure. An unknown fact is undefined, and never reassures. */

import type { Alarm } from '@godwit/admin';
import type { ApiItem } from '@godwit/admin/internal';
import type { RefusalCause } from '@godwit/broker';
import type { Spread } from '@godwit/broker/internal';

type Cause = ApiItem<'get /causes'>;
type RecordedAlarm = ApiItem<'get /alarms/history'>;

/** The overview mentions a problem for this long, so that the morning shows the night. */
export const recentMs = 24 * 3_600_000;
/** A cause counts as open for this long after its last event, because devices pause between attempts. */
const openMs = 15 * 60_000;
/** Single lost connections count as a problem once they have hit this many clients. */
const lostClientsMin = 10;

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

/** Whether connections break repeatedly, or for many clients. */
export function isUnsteady({ clients, count }: Spread): boolean {
  return count > clients || clients >= lostClientsMin;
}

export function isOpen(
  { lastAtMs, isSolved, latest }: Spread & Partial<Cause>,
  nowMs: number,
): boolean {
  return !isSolved && latest?.cause !== 'administrator' && nowMs - lastAtMs < openMs;
}

/** The cause under which the record lists the hits of a limit, by the name of the limit's alarm. */
const recordedAs: Readonly<Record<string, RefusalCause>> = {
  connectionsRefused: 'connections',
  connectsRefusedRate: 'connect_rate',
  connectTimeouts: 'connect_timeout',
  publishesRefusedRate: 'publish_rate',
  messagesDroppedSlowClient: 'slow_client',
  messagesDroppedQueueFull: 'queue_full',
  messagesDroppedStorageFull: 'storage_full',
  messagesDroppedNoMember: 'no_member',
  slowClientsDisconnected: 'slow_client',
};

/** Leaves out the alarms that only count what one of the causes already says. */
export function withoutRepeats(alarms: readonly Alarm[], causes: readonly Cause[]): Alarm[] {
  return alarms.filter(
    ({ name }) => !causes.some(({ latest }) => latest.cause === recordedAs[name]),
  );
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
