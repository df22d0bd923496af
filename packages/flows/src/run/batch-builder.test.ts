import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { FlowWorld } from '../testing/flow-world.ts';

test('uniqueTime differs in the microsecond, and outlasts a power cut and a retry', async () => {
  const world = await FlowWorld.start({ to: 'r:table', payload: 'time + " " + uniqueTime' });
  const tried = new Set<string>();
  world.remote.answer = text => {
    tried.add(text);
    return 'either';
  };
  await world.publish(new Array(300).fill('x'));
  await world.restart();
  let count = 0;
  world.remote.answer = () => (count++ % 3 === 0 ? 'record' : null);
  await world.drained();
  equal(world.status.deadLetters, 100);
  world.remote.answer = () => null;
  await world.clock.advance(5000);
  await world.run(world.flows.retry('f'));
  await world.drained();
  deepEqual(world.remote.payloads.toSorted(), [...tried]);
  const pairs = [...tried].map(text => text.split(' '));
  equal(new Set(pairs.map(([time]) => time)).size, 1);
  equal(new Set(pairs.map(([, unique]) => unique.slice(0, 26))).size, 300);
  ok(pairs.every(([time, unique]) => unique.startsWith(time.slice(0, -1))));
});

for (const [what, rule, payload, count, recordsEach, messagesEach] of [
  ['records', { each: 'raw.chunks(1)' }, 'x'.repeat(4000), 8, 4000, 3],
  ['bytes', { each: 'raw.chunks(50)', payload: 'raw' }, 'x'.repeat(22_000), 3, 440, 2],
] as const) {
  test(`a batch ends at its bound on ${what}, and the next one has the other messages`, async () => {
    const world = await FlowWorld.start(rule);
    await world.publish(new Array(count).fill(payload));
    await world.drained();
    const sizes = world.remote.writeSizes.map(size => size / recordsEach);
    deepEqual(
      [Math.max(...sizes), world.remote.records.length],
      [messagesEach, count * recordsEach],
    );
    equal(world.status.counts.done, count);
  });
}
