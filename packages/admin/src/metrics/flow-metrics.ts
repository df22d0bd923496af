/** The metrics of flows. Each has the label `flow`. */
import type { FlowInfo } from '../flow-control.ts';
import { info, type Measurement, type MetricInfo } from './metric.ts';

const messages = info(
  'godwit_flow_messages_total',
  'counter',
  'Messages of a flow, by result: done, filtered, dead, dropped or loop.',
);

const skippedRows = info(
  'godwit_flow_skipped_rows_total',
  'counter',
  'Rows that a flow has left out because the table has their key.',
);

const gauges: readonly (readonly [MetricInfo, (flow: FlowInfo) => number])[] = [
  [
    info('godwit_flow_up', 'gauge', '1 while a flow is flowing, else 0.'),
    flow => Number(flow.state === 'flowing'),
  ],
  [
    info('godwit_flow_waiting_messages', 'gauge', 'Messages that wait for the target of a flow.'),
    flow => flow.waitingMessages,
  ],
  [
    info('godwit_flow_waiting_bytes', 'gauge', 'Bytes that wait for the target of a flow.'),
    flow => flow.waitingBytes,
  ],
  [
    info('godwit_flow_room_ratio', 'gauge', "The free part of a flow's bytesMax, from 0 to 1."),
    flow => flow.room,
  ],
  [
    info('godwit_flow_behind_seconds', 'gauge', 'The age of the oldest waiting message of a flow.'),
    flow => flow.behindSeconds,
  ],
  [
    info('godwit_flow_dead_letters', 'gauge', 'Dead letters that a flow holds.'),
    flow => flow.deadLetters,
  ],
  [
    info(
      'godwit_flow_dead_bytes',
      'gauge',
      "What a flow's dead letters count against its bytesMax.",
    ),
    flow => flow.deadBytes ?? 0,
  ],
];

const sparkplug = (
  [
    ['metrics', 'Sparkplug metrics that a flow has decoded.'],
    ['gaps', 'Gaps in the `seq` of Sparkplug nodes: messages were lost before the flow.'],
    ['rebirths', 'Requests for a new birth that a flow has sent to Sparkplug nodes.'],
  ] as const
).map(([key, help]) => [info(`godwit_flow_sparkplug_${key}_total`, 'counter', help), key] as const);

export const flowMetrics: readonly MetricInfo[] = [
  messages,
  skippedRows,
  ...[...gauges, ...sparkplug].map(([metric]) => metric),
];

export function measuredFlows(flows: readonly FlowInfo[]): Measurement[] {
  if (flows.length === 0) return [];
  const counted = flows.flatMap(({ name, counts }) =>
    Object.entries(counts).map(([result, value]) => ({ labels: { flow: name, result }, value })),
  );
  const decoding = flows.filter(flow => flow.sparkplug !== undefined);
  const skipped = flows.flatMap(({ name, skippedRows: value }) =>
    value === undefined ? [] : { labels: { flow: name }, value },
  );
  return [
    { info: messages, values: counted },
    ...(skipped.length === 0 ? [] : [{ info: skippedRows, values: skipped }]),
    ...gauges.map(([metric, read]) => ({
      info: metric,
      values: flows.map(flow => ({ labels: { flow: flow.name }, value: read(flow) })),
    })),
    ...(decoding.length === 0 ? [] : sparkplug).map(([metric, key]) => ({
      info: metric,
      values: decoding.map(flow => ({ labels: { flow: flow.name }, value: flow.sparkplug![key] })),
    })),
  ];
}
