/** The metrics of shared subscriptions, with the label `group`. */
import type { Broker, GroupInfo } from '@godwit/broker';
import { info, type Measurement, type MetricInfo } from './metric.ts';

/** Clients can invent any number of groups, so only this many have series of their own. */
const labelledMax = 100;
const labelLengthMax = 256;

const rows: readonly (readonly [MetricInfo, (group: GroupInfo) => number])[] = [
  [
    info(
      'godwit_group_open_messages',
      'gauge',
      `Messages that wait for a shared subscription, or that its members hold. On each home, the ${labelledMax} groups with the most have their filter as the label group, and the rest add up as "other".`,
    ),
    one => one.load,
  ],
  [
    info(
      'godwit_group_waiting_messages',
      'gauge',
      'Messages of a balanced group that no worker has yet.',
    ),
    one => one.waitingMessages ?? 0,
  ],
  [
    info('godwit_group_connected_members', 'gauge', 'Connected members of a shared subscription.'),
    one => one.membersConnected,
  ],
];

export const groupMetrics: readonly MetricInfo[] = rows.map(([one]) => one);

export function measuredGroups({ inspector }: Broker): Measurement[] {
  const groups = [...inspector.groups()].sort((a, b) => b.load - a.load);
  const byLabel = Map.groupBy(groups, ({ filter }, at) =>
    at < labelledMax && filter.length <= labelLengthMax ? filter : 'other',
  );
  return (groups.length === 0 ? [] : rows).map(([metric, read]) => ({
    info: metric,
    values: Array.from(byLabel, ([group, all]) => ({
      labels: { group },
      value: all.reduce((sum, one) => sum + read(one), 0),
    })),
  }));
}
