/** Counters of received and sent messages, by MQTT version and QoS. */
import type { Broker } from '@godwit/broker';
import { info, type Measurement, type MetricInfo } from './metric.ts';

/** MQTT versions as they appear in labels. */
export const versionNames = { 3: '3.1', 4: '3.1.1', 5: '5.0' } as const;

type Field = 'messages' | 'payloadBytes';
type Direction = keyof Broker['messageCounts'];

const metrics: readonly (readonly [Direction, Field, MetricInfo])[] = [
  [
    'received',
    'messages',
    info(
      'godwit_messages_received_total',
      'counter',
      'Messages that clients published, by version and QoS.',
    ),
  ],
  [
    'received',
    'payloadBytes',
    info(
      'godwit_received_payload_bytes_total',
      'counter',
      'Bytes of payloads that clients published.',
    ),
  ],
  [
    'sent',
    'messages',
    info('godwit_messages_sent_total', 'counter', 'Messages sent to clients, by version and QoS.'),
  ],
  [
    'sent',
    'payloadBytes',
    info('godwit_sent_payload_bytes_total', 'counter', 'Bytes of payloads sent to clients.'),
  ],
];

export const messageMetrics: readonly MetricInfo[] = metrics.map(([, , one]) => one);

export function measuredMessages({ messageCounts }: Broker): Measurement[] {
  return metrics.map(([direction, field, one]) => ({
    info: one,
    values: messageCounts[direction].list().map(count => ({
      labels: { version: versionNames[count.version], qos: `${count.qos}` },
      value: count[field],
    })),
  }));
}
