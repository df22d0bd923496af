/** Raises an alarm for a stream that is too small for the time that it should keep. */
import type { StreamInfo } from '@godwit/broker';
import type { Alarm } from '../alarms/alarm.ts';
import { brokerAlarm } from '../alarms/broker-alarm.ts';

/** Upper bound on a name in the alarm's text, because clients can choose very long ones. */
const nameLengthMax = 200;

export function streamAlarms({ name: stream, deletesEarly }: StreamInfo): Alarm[] {
  if (deletesEarly === undefined) return [];
  const facts = { stream, count: deletesEarly.keptSeconds };
  if (deletesEarly.source === null) return [brokerAlarm('stream-deletes-early', facts)];
  const { mountPoint: tenant, clientId: client, topic, percent } = deletesEarly.source;
  const source = Object.entries({ tenant, client, topic })
    .flatMap(([kind, name]) =>
      name === null ? [] : `the ${kind} ${JSON.stringify(name.slice(0, nameLengthMax))}`,
    )
    .slice(0, 2)
    .join(', above all from ');
  return [brokerAlarm('stream-deletes-early', { ...facts, source, percent })];
}
