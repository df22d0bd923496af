import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import type { UserDirectory } from '../admin-system.ts';
import { adminBench } from '../testing/admin-bench.ts';
import { growthAlarms } from './growth-alarms.ts';

for (const gauge of ['sessions', 'subscriptions', 'retainedMessages', 'retainedBytes'] as const) {
  test(`an alarm begins at 80 % of the limit on ${gauge}`, async t => {
    const { broker, client } = await adminBench(t);
    for (const name of 'abcd') {
      const device = await client(name);
      const options = {
        qos: 0,
        noLocal: false,
        retainAsPublished: false,
        retainHandling: 2,
      } as const;
      device.send({
        type: PacketType.subscribe,
        packetId: 1,
        subscriptions: [{ filter: 'x', ...options }],
      });
      await device.expect(PacketType.suback);
      broker.publish(name, 'on', { retain: true });
    }
    const count = broker.metrics[gauge];
    const factsAt = (max: number) => {
      broker.setLimits({ [`${gauge}Max`]: max });
      return [...growthAlarms({ broker, users: null })].map(alarm => alarm.facts);
    };
    deepEqual(factsAt(count * 1.25), [{ key: `limits.${gauge}Max`, count, percent: 80 }]);
    deepEqual(factsAt(count * 1.25 + 1), []);
  });
}

test('many users raise an alarm, and a limit of 0 raises none', async t => {
  const { broker } = await adminBench(t);
  broker.setLimits({ retainedMessagesMax: 0 });
  const users = { size: 850_000, sizeMax: 1_000_000 } as UserDirectory;
  deepEqual(
    [...growthAlarms({ broker, users })].map(alarm => alarm.message),
    ['the store of users is 85% full (850,000)'],
  );
});

test('the alarm for a small heap names the option that the broker needs', async t => {
  const { broker } = await adminBench(t);
  const report = { ...broker.memory, heapOption: '--max-old-space-size=8192' };
  t.mock.getter(broker, 'memory', () => report);
  deepEqual(
    [...growthAlarms({ broker, users: null })].map(({ name, facts }) => [name, facts]),
    [['memory', { command: 'NODE_OPTIONS=--max-old-space-size=8192' }]],
  );
});
