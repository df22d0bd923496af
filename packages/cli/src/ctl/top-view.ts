/** Renders `godwit top`: a server's recent statistics and its busiest clients. */
import { styleText } from 'node:util';
import type { Sample } from '@godwit/admin';
import { type Row, table } from './table.ts';

export interface Alarm {
  readonly severity: string;
  readonly message: string;
}

/** The data of one screen update. */
export interface Look {
  /** At least one sample, oldest first. */
  readonly samples: readonly Sample[];
  readonly alarms: readonly Alarm[];
  readonly clients: readonly Row[];
}

export interface Size {
  readonly columns: number;
  readonly rows: number;
}

const bars = '▁▂▃▄▅▆▇█';
const labelWidth = 14;
const valueWidth = 14;
const clientColumns = [
  'clientId',
  'username',
  'address',
  'queuedMessages',
  'inflightMessages',
  'outboundBytes',
];

type Measure = readonly [label: string, of: (sample: Sample) => number];

const measures: readonly Measure[] = [
  ['connections', ({ now }) => now.connectionsOpen],
  ['sessions', ({ now }) => now.sessions],
  ['subscriptions', ({ now }) => now.subscriptions],
  ['received/s', ({ perSecond }) => perSecond.messagesReceived],
  ['sent/s', ({ perSecond }) => perSecond.messagesSent],
  ['bytes in/s', ({ perSecond }) => perSecond.bytesReceived],
  ['bytes out/s', ({ perSecond }) => perSecond.bytesSent],
  ['queued', ({ totals }) => totals?.queuedMessages ?? 0],
  ['in flight', ({ totals }) => totals?.inflightMessages ?? 0],
  ['dropped/s', ({ perSecond }) => perSecond.messagesDropped],
  ['delivery ms', ({ latencyMs }) => latencyMs.delivery?.p99 ?? 0],
  ['loop delay ms', ({ loopDelayMs }) => loopDelayMs?.p99 ?? 0],
];

/** The last values in one line, for files and pipes. */
export function topLine(sample: Sample): string {
  const values = measures.map(([label, of]) => `${label} ${of(sample)}`);
  if (sample.missingHomes) values.push(`no answer from home ${sample.missingHomes.join(', ')}`);
  return `${values.join('  ')}\n`;
}

/** Renders one row per statistic, then the alarms, then as many clients as fit. */
export function topScreen(title: string, { samples, alarms, clients }: Look, size: Size): string {
  const width = Math.max(10, size.columns - labelWidth - valueWidth - 2);
  const lately = samples.slice(-width);
  const last = samples[samples.length - 1];
  const numbers = measures.map(([label, of]) => {
    const value = of(last).toLocaleString('en').padStart(valueWidth);
    return `${label.padEnd(labelWidth)}${value}  ${sparkline(lately.map(of))}`;
  });
  const wrong = alarms.map(({ severity, message }) =>
    styleText(severity === 'critical' ? 'red' : 'yellow', cut(message, size.columns)),
  );
  const head = [styleText('bold', title), '', ...numbers, '', ...wrong];
  const room = size.rows - head.length - 2;
  const columns = clients[0]?.home === undefined ? clientColumns : [...clientColumns, 'home'];
  const rows = room < 1 ? [] : table(clients.slice(0, room), columns).trimEnd().split('\n');
  return `${[...head, ...rows.map(row => cut(row, size.columns))].join('\n')}\n`;
}

/** Draws one bar per value, scaled to the highest value. */
export function sparkline(values: readonly number[]): string {
  const highest = Math.max(1, ...values);
  return values
    .map(value => bars[Math.round((Math.max(0, value) / highest) * (bars.length - 1))])
    .join('');
}

function cut(line: string, columns: number): string {
  return line.length <= columns ? line : `${line.slice(0, columns - 1)}…`;
}
