import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { brokerAlarm } from '../alarms/broker-alarm.ts';
import { ChartHistory } from './chart-history.ts';
import type { Sample } from './sampler.ts';

const sample = (seconds: number, value = 0): Sample =>
  ({
    atMs: 1000 * seconds,
    now: {},
    perSecond: { messagesReceived: value },
    bounds: { messagesDroppedQueueFull: value },
    latencyMs: {},
  }) as unknown as Sample;

test('a step has the mean of a rate, the peak of drops, and its worst alarms first', () => {
  const history = new ChartHistory();
  const warnings = ['a', 'b', 'c', 'd'].map(queue => brokerAlarm('queue-no-worker', { queue }));
  history.add(sample(0, 10), warnings);
  history.add(sample(1, 80), [
    ...warnings,
    brokerAlarm('load-high', { state: 'busy', reasons: [] }),
  ]);
  history.add(sample(9, 0), warnings);
  history.add(sample(10, 5), []);
  const { series, items } = history.read('hour');
  const names = ['received', 'dropped', 'queued'] as const;
  deepEqual(
    items.map(({ values, severity, alarms }) => [
      ...names.map(name => values[series.indexOf(name)]),
      severity,
      alarms.length,
    ]),
    [
      [30, 80, null, 'critical', 4],
      [5, 5, null, null, 0],
    ],
  );
  equal(history.read('week').items[0].alarms[0], 'the broker was busy');
});

test('each period is bounded, also after the clock was set back', () => {
  const history = new ChartHistory();
  const lengths = () =>
    (['hour', 'day', 'week'] as const).map(one => history.read(one).items.length);
  for (let seconds = 0; seconds < 8 * 86_400; seconds += 120) history.add(sample(seconds), []);
  deepEqual(lengths(), [30, 720, 672]);
  history.add(sample(7 * 86_400), []);
  deepEqual(lengths(), [1, 1, 577]);
});
