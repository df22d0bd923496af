/** What a bridge stores, on a simulated disk. The fake remote stands in for the other broker. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { FlowSettings } from '../config/settings.ts';
import { Rule } from '../rules/rule.ts';
import { FlowWorld } from '../testing/flow-world.ts';
import { outgoingKeeping } from './bridge-keeping.ts';

const bridgeUrl = 'mqtt://far?bridge=true&exactId=true';
const inbound = { from: 'r:in/#', to: '{topic}', qos: 2 };
const outbound = { from: 'a/#', to: 'r:hook', qos: 1, whenOffline: 'skip-qos0' } as const;

async function start(
  flow: Partial<FlowSettings>,
  options: Partial<FlowWorld> = {},
): Promise<FlowWorld> {
  const world = Object.assign(new FlowWorld(), { url: bridgeUrl, ...options });
  await world.restart();
  await world.reload(flow);
  // The first message notes the lead of the clock.
  await pass(world, flow, ['first'], 0);
  await world.clock.advance(120_000);
  return world;
}

async function pass(
  world: FlowWorld,
  flow: Partial<FlowSettings>,
  payloads: string[],
  qos: 0 | 1 | 2,
  retain = false,
): Promise<void> {
  for (const text of payloads) {
    const payload = Buffer.from(text);
    if (flow.from === inbound.from)
      world.remote.outbox.push({ topic: 'in/b', payload, qos, retain, properties: {} });
    else world.broker.publish('a/b', payload, { qos, retain });
    await world.clock.advance(200);
  }
}

const autosave = { autosaveMs: 60_000 };

for (const [name, flow, qos, retain, options, cost] of [
  ['QoS 0 inwards', inbound, 0, false, {}, 'nothing'],
  ['retained QoS 0 inwards', inbound, 0, true, {}, 'no sync'],
  ['retained QoS 0 inwards with autosave', inbound, 0, true, autosave, 'nothing'],
  ['QoS 1 inwards on a line with QoS 0', { ...inbound, qos: 0 }, 1, false, {}, 'nothing'],
  ['QoS 1 inwards', inbound, 1, false, {}, 'a sync'],
  ['QoS 1 inwards with only ack = "memory"', inbound, 1, false, { ack: 'memory' }, 'a sync'],
  ['QoS 1 inwards with autosave', inbound, 1, false, autosave, 'a sync'],
  ['QoS 2 inwards with autosave', inbound, 2, false, autosave, 'a sync'],
  ['QoS 0 outwards', outbound, 0, false, {}, 'nothing'],
  ['retained QoS 0 outwards', outbound, 0, true, {}, 'no sync'],
  ['QoS 1 outwards', outbound, 1, false, {}, 'a sync'],
  ['QoS 1 on a line with QoS 0', { ...outbound, qos: 0 }, 1, false, {}, 'nothing'],
  ['QoS 1 with a clean session', { ...outbound, whenOffline: 'skip' }, 1, false, {}, 'nothing'],
  ['QoS 0 that outlasts an outage', { ...outbound, whenOffline: 'keep' }, 0, false, {}, 'a sync'],
  ['QoS 0 with a rule that remembers', { ...outbound, changed: 'payload' }, 0, false, {}, 'a sync'],
  ['QoS 0 from a remote that is no bridge', inbound, 0, false, { url: 'mqtt://far' }, 'a sync'],
  ['QoS 0 to a remote that is no bridge', outbound, 0, false, { url: 'mqtt://far' }, 'a sync'],
] as const) {
  test(`${name} costs ${cost} for each message`, async () => {
    const world = await start(flow, options);
    const { syncs, bytesWritten } = world.engine.stats;
    await pass(world, flow, [...'0123456789'], qos, retain);
    const now = world.engine.stats;
    const writes = now.bytesWritten > bytesWritten ? 'no sync' : 'nothing';
    equal(now.syncs - syncs >= 10 ? 'a sync' : writes, cost);
    deepEqual([world.status.counts.done, world.status.waitingMessages], [11, 0]);
  });
}

for (const [name, url] of [
  ['bridge', bridgeUrl],
  ['flow', 'mqtt://far'],
]) {
  for (const qos of [1, 2] as const) {
    test(`with autosave, a crash loses no QoS ${qos} message that a ${name} has taken in`, async () => {
      const world = await start(inbound, { ...autosave, url });
      for (const text of '123') {
        await pass(world, inbound, [text], qos, true);
        await world.restart();
        await world.drained();
        const found = await world.run(world.broker.inspector.findRetained('in/b'));
        equal(`${Buffer.from(found?.payload ?? [])}`, text);
      }
    });
  }
}

test('stored and unstored messages keep their order, and a crash loses only the unstored', async () => {
  const world = await start(outbound);
  const burst = (texts: string): void => {
    for (const text of texts) world.broker.publish('a/b', text, { qos: /\d/.test(text) ? 1 : 0 });
  };
  burst('a1bc23d');
  await world.drained();
  equal(world.remote.payloads.slice(1).join(''), 'a1bc23d');
  world.remote.delayMs = () => 2 ** 30;
  burst('e4f5g');
  await world.clock.advance(1000);
  world.remote.delayMs = () => 1;
  await world.restart();
  burst('h6');
  await world.drained();
  equal(world.remote.payloads.slice(1).join(''), 'a1bc23d45h6');
});

test('an outage stores the retained values, but nothing that would be skipped', async () => {
  const world = await start(outbound);
  world.remote.isUnreachable = true;
  await world.restart();
  await world.clock.advance(60_000);
  const { bytesWritten, syncs } = world.engine.stats;
  await pass(world, outbound, ['late', 'late'], 0);
  deepEqual([world.engine.stats.bytesWritten, world.status.counts.done], [bytesWritten, 2]);
  await pass(world, outbound, [...'123456789'], 0, true);
  ok(world.engine.stats.syncs - syncs < 3);
  await world.clock.advance(6000);
  await world.restart();
  // The remote returns before this value's shared sync is due.
  await pass(world, outbound, ['0'], 0, true);
  world.remote.isUnreachable = false;
  await world.clock.advance(2000);
  equal(world.remote.payloads.slice(1).join(''), '1234567890');
});

test('a retained value that was on its way when the line failed survives a crash', async () => {
  const world = await start({ ...outbound, to: 'r:rows' });
  world.remote.mode = 'down';
  await pass(world, outbound, ['state'], 0, true);
  world.remote.mode = 'up';
  await world.restart();
  await world.drained();
  deepEqual(world.remote.payloads, ['first', 'state']);
});

test('after a crash, no message is taken for the dead letter of an unstored one', async () => {
  const world = await start(outbound);
  world.remote.answer = payload => (payload === 'bad' ? 'record' : null);
  await pass(world, outbound, ['bad'], 0);
  await world.restart();
  await pass(world, outbound, ['1', '2', '3'], 1);
  deepEqual(world.remote.payloads, ['first', '1', '2', '3']);
  deepEqual(await world.dead(), ['bad: no, (hidden)']);
});

test('beyond 4 MiB, the messages for a stalled remote go to the disk, and all arrive', async () => {
  const world = await start(outbound);
  world.remote.delayMs = payload => (payload.startsWith('0 ') ? 20_000 : 1);
  const texts = Array.from({ length: 12 }, (_, n) => `${n}`.padEnd(512 * 1024));
  await pass(world, outbound, texts, 0);
  equal(world.engine.stats.entries, 4);
  await world.drained();
  deepEqual(world.remote.payloads.slice(1), texts);
  await pass(world, outbound, ['small'], 0);
  equal(world.status.waitingMessages, 0);
});

test('a bridge applies its rule to a backlog in short turns', async t => {
  const world = await start(outbound);
  const { mock } = t.mock.method(Rule.prototype, 'apply');
  const counts = [0];
  const turn = (): void => {
    counts.push(mock.callCount());
    if (mock.callCount() < 1000 && counts.length < 100) world.clock.defer(turn);
  };
  for (let n = 0; n < 1000; n += 1) world.broker.publish('a/b', 'x');
  turn();
  await world.drained();
  const most = Math.max(...counts.slice(1).map((count, at) => count - counts[at]));
  ok(counts.at(-1) === 1000 && most <= 200, `${counts}`);
});

test('the key retain decides whether a message is a state', () => {
  const flow = { name: 'f', ...outbound, whenOffline: 'skip' } as const;
  equal(outgoingKeeping({ ...flow, retain: true }, { qos: 0, retain: false }, 'down'), 'save');
  equal(outgoingKeeping({ ...flow, retain: false }, { qos: 0, retain: true }, 'down'), 'skip');
  equal(outgoingKeeping(flow, { qos: 1, retain: true }, 'up'), 'sync');
  equal(outgoingKeeping(flow, { qos: 0, retain: false }, 'starting'), 'memory');
});

test('a flood comes in without the disk, and leaves clients their turns', async () => {
  const world = await start(inbound);
  const { bytesWritten } = world.engine.stats;
  const record = {
    topic: 'in/b',
    payload: Buffer.alloc(500),
    qos: 0,
    retain: false,
    properties: {},
  } as const;
  world.remote.batchSize = 1000;
  world.remote.outbox.push(...Array(10_000).fill(record));
  let [seen, most, published] = [0, 0, 0];
  void world.broker.subscribe('in/#').each(() => published++);
  world.remote.onRead = () => {
    const turn = (): void => {
      [seen, most] = [published, Math.max(most, published - seen)];
      if (published < 10_000) world.clock.defer(turn);
    };
    world.remote.onRead = undefined;
    turn();
  };
  await world.clock.advance(1000);
  deepEqual([world.status.counts.done, world.engine.stats.bytesWritten], [10_001, bytesWritten]);
  ok(most <= 200, `${most} messages in one turn`);
});
