/**
 * A million subscriptions that match nothing: what each costs in memory, whether those who publish
 * notice them, and whether they notice others who subscribe and unsubscribe all the while.
 */
import type { Broker } from '../../support/broker-process.ts';
import { load } from '../../support/measurement.ts';
import { type Findings, type Study, type StudyOptions, withBroker } from '../study.ts';

const kinds = { exact: 'exact', '+': 'plus', '#': 'hash', $share: 'share' } as const;
const pairs = ['pair', '-n', '50', '-w', '100', '-V', '311'];
/** A load that every broker can bear, so that latency means something. */
const steady = ['pair', '-n', '50', '-r', '10000', '-V', '311'];
const churn = 10_000;

function background(kind: string, isQuick: boolean): readonly string[] {
  return ['--background', isQuick ? '10000' : '1000000', '--background-filters', kind];
}

async function alone(broker: Broker, { times }: StudyOptions): Promise<Findings> {
  const { received, cpu } = await withBroker(broker, one => load(pairs, one, times));
  return { 'none: msgs/s': received, 'none: CPU µs': cpu };
}

async function among(
  [name, kind]: readonly [string, string],
  broker: Broker,
  { times, isQuick }: StudyOptions,
): Promise<Findings> {
  const args = [...pairs, ...background(kind, isQuick)];
  const { received, cpu, bytes, subscribed } = await withBroker(broker, one =>
    load(args, one, times),
  );
  return {
    [`1 M ${name}: memory each, B`]: bytes,
    [`1 M ${name}: subscribed a second`]: subscribed,
    [`1 M ${name}: msgs/s`]: received,
    [`1 M ${name}: CPU µs`]: cpu,
  };
}

async function changing(broker: Broker, { times, isQuick }: StudyOptions): Promise<Findings> {
  const mixed = [...steady, ...background('mixed', isQuick)];
  const calm = await withBroker(broker, one => load(mixed, one, times));
  const busy = await withBroker(broker, one =>
    load([...mixed, '--churn', String(churn)], one, times),
  );
  return {
    'no changes: p50 µs': calm.p50,
    'no changes: p99 µs': calm.p99,
    'no changes: processors': calm.cores,
    'changes: made a second': busy.churn,
    'changes: p50 µs': busy.p50,
    'changes: p99 µs': busy.p99,
    'changes: processors': busy.cores,
    'changes: lost': busy.lost,
  };
}

export const subscriptions: Study = {
  name: 'subscriptions',
  title: '1 million subscriptions; 10,000 a second made and given up; 50 pairs publish meanwhile',
  parts: [
    { name: 'none', run: alone },
    ...Object.entries(kinds).map(kind => ({
      name: kind[0],
      run: (broker: Broker, options: StudyOptions) => among(kind, broker, options),
    })),
    { name: 'changes', run: changing },
  ],
};
