import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { createBroker } from '@godwit/broker/node';
import { until } from '@godwit/testkit';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc');

test('a subscription ends once the program can neither read nor end it', async () => {
  await using broker = await createBroker();
  for (const topic of ['left', 'kept']) broker.publish(topic, 'on', { retain: true });
  const kept = broker.subscribe('kept');
  for await (const _ of kept) break;
  void broker.subscribe('each').each(() => {});
  void (async () => {
    for await (const _ of broker.subscribe('loop'));
  })();
  for await (const _ of broker.subscribe('left')) break;
  const iterator = broker.subscribe('left')[Symbol.asyncIterator]();
  await iterator.return!();
  await until(() => {
    collectGarbage();
    return !broker.publish('left', '');
  });
  deepEqual(
    ['kept', 'each', 'loop'].map(topic => broker.publish(topic, '')),
    [true, true, true],
  );
  deepEqual(await iterator.next(), { done: true, value: undefined });
  await kept.unsubscribe();
});
