/** Raises an alarm before a growing fleet reaches a limit, while the broker still refuses nothing. */
import type { AdminSystem } from '../admin-system.ts';
import type { Alarm } from '../alarms/alarm.ts';
import { brokerAlarm } from '../alarms/broker-alarm.ts';

/** The alarm must begin below 90 %, where one user's retained messages are refused. */
const percentMin = 80;
/** The gauges that grow with a fleet. The limit of each has the gauge's name, followed by `Max`. */
const gauges = ['sessions', 'subscriptions', 'retainedMessages', 'retainedBytes'] as const;

export function* growthAlarms({
  broker,
  users,
}: Pick<AdminSystem, 'broker' | 'users'>): Generator<Alarm> {
  for (const gauge of gauges) {
    const use = highUse(broker.metrics[gauge], broker.limits[`${gauge}Max`]);
    if (use !== null)
      yield brokerAlarm('limit-almost-reached', { key: `limits.${gauge}Max`, ...use });
  }
  const use = highUse(users?.size ?? 0, users?.sizeMax ?? 0);
  if (use !== null) yield brokerAlarm('limit-almost-reached-users', use);
  const { heapOption } = broker.memory;
  if (heapOption !== undefined)
    yield brokerAlarm('memory-heap-small', { command: `NODE_OPTIONS=${heapOption}` });
}

/** @returns null while the use is low, and for a limit of 0, which turns its feature off */
function highUse(count: number, max: number): { count: number; percent: number } | null {
  const percent = Math.floor((100 * count) / max);
  return max > 0 && percent >= percentMin ? { count, percent } : null;
}
