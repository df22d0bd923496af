import { deepEqual, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { EngineError } from '@godwit/storage';
import { durableWorld } from '../testing/durable-world.ts';
import { asked } from '../testing/feed-clients.ts';
import { published, textsAt } from '../testing/mesh-clients.ts';
import { subscribe } from '../testing/test-broker.ts';
import { splitDelay } from './delayed-messages.ts';

test('a delayed message does not replace one that an earlier run took at the same time', async () => {
  const before = await durableWorld({ topics: { delayMaxSeconds: 9 } }, true);
  await published(await before.connected(), '$delayed/5/a', 'before');
  const after = await before.crash();
  const client = await after.connected();
  await subscribe(client, 'a');
  await published(client, '$delayed/5/a', 'after');
  await after.clock.advance(7000);
  deepEqual(await textsAt(client), ['before', 'after']);
});

test('a due message waits out a full disk, comes once, and stays private until then', async () => {
  const before = await durableWorld({ topics: { delayMaxSeconds: 9 } }, true);
  await published(await before.connected(), '$delayed/2/a', 'due');
  const { broker, clock, engine, connected } = await before.crash();
  const client = await connected();
  await asked(client, '$godwit-delayed/#');
  await subscribe(client, 'a');
  for (const [isFull, texts] of [
    [true, []],
    [false, ['due']],
  ] as const) {
    engine.setFull(isFull);
    await clock.advance(5000);
    deepEqual(await textsAt(client), texts);
  }
  deepEqual(broker.metrics.retainedMessages, 0);
});

test('with autosave, a due message stays in the table until its publication is durable', async t => {
  const { clock, engine, connected } = await durableWorld({ topics: { delayMaxSeconds: 9 } }, true);
  await published(await connected(), '$delayed/1/a', 'due');
  Object.assign(engine.accepts, { autosaves: true });
  engine.isAutomatic = false;
  const put = t.mock.method(engine.retained, 'put');
  await clock.advance(3000);
  deepEqual(put.mock.callCount(), 0);
  engine.sync();
  await clock.advance(10);
  deepEqual(put.mock.calls[0].arguments[1], null);
});

test('a due message that the table had no room for is removed only after its publication is durable', async t => {
  const { clock, engine, connected } = await durableWorld({ topics: { delayMaxSeconds: 9 } }, true);
  const put = t.mock.method(engine.retained, 'put');
  put.mock.mockImplementationOnce(() => Promise.reject(new EngineError('full', 'by hand')));
  await published(await connected(), '$delayed/1/a', 'due');
  engine.isAutomatic = false;
  await clock.advance(20_000);
  deepEqual(put.mock.callCount(), 1);
  engine.sync();
  await clock.advance(10);
  deepEqual(put.mock.calls[1].arguments[1], null);
});

test('a delay above the limit, or without a topic, is refused', () => {
  for (const rest of ['10/a', '9', 'x/a'])
    throws(() => splitDelay(`$delayed/${rest}`, 9), /at most 9 seconds/);
});
