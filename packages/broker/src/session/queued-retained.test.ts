/** A retained QoS 0 message does not overtake a queued retained message of its topic. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { published, textsAt } from '../testing/mesh-clients.ts';
import { meshWorld } from '../testing/mesh-world.ts';
import { publishOf, subscribe } from '../testing/test-broker.ts';

const retain = true;

/** A panel whose window is full, with a retained command in its queue. */
async function backlog(sessionExpiryInterval: number) {
  const world = await meshWorld(['a'], { broker: { limits: { outboundBytesMax: 65_536 } } });
  const connect = () =>
    world.lasting('panel', { properties: { receiveMaximum: 1, sessionExpiryInterval } });
  const panel = await connect();
  await subscribe(panel, 'pump/#');
  const service = await world.connected('service');
  await published(service, 'pump/0', 'in flight');
  await published(service, 'pump/1', 'flush', { retain });
  return { world, panel, service, connect };
}

for (const [kind, expiry] of Object.entries({ 'in memory': 0, 'on disk': 60 })) {
  test(`only the topic of a retained message in a queue ${kind} waits`, async () => {
    const { panel, service } = await backlog(expiry);
    await published(service, 'pump/3', 'fill', { retain });
    service.send(publishOf('pump/1', '', { retain }));
    service.send(publishOf('pump/1', 'follows'));
    service.send(publishOf('pump/2', 'other', { retain }));
    deepEqual(await textsAt(panel), ['in flight', 'other', 'flush', 'fill', '', 'follows']);
    await published(service, 'pump/0', 'in flight');
    await published(service, 'pump/3', 'queued', { retain });
    service.send(publishOf('pump/1', 'direct', { retain }));
    deepEqual(await textsAt(panel), ['in flight', 'direct', 'queued']);
  });

  test(`at the limit the oldest values overtake a queue ${kind}, and the newest comes last`, async () => {
    const { world, panel, service } = await backlog(expiry);
    const values = ['a', 'b', 'c', 'd'].map(letter => letter.repeat(15_000));
    for (const value of values) {
      service.send(publishOf('pump/1', value, { retain }));
      await world.clock.settle();
    }
    deepEqual(
      (await textsAt(panel)).map(text => text[0]),
      ['i', 'a', 'b', 'f', 'c', 'd'],
    );
  });

  test(`a value waits for nothing that follows the retained message in a queue ${kind}`, async () => {
    const { panel, service } = await backlog(expiry);
    await published(service, 'pump/0', 'job');
    service.send(publishOf('pump/1', 'value', { retain }));
    await published(service, 'pump/1', 'last', { retain });
    deepEqual(await textsAt(panel), ['in flight', 'flush', 'value', 'job', 'last']);
  });
}

test('a deletion follows a command that waits for the disk', async () => {
  const { world, panel, service } = await backlog(60);
  await textsAt(panel);
  world.engines.get('a')!.isAutomatic = false;
  service.send(publishOf('pump/2', 'flush', { qos: 1, retain }));
  service.send(publishOf('pump/2', '', { retain }));
  await world.clock.settle();
  world.engines.get('a')!.sync();
  deepEqual(await textsAt(panel), ['flush', '']);
});

for (const event of ['restart', 'move']) {
  test(`a deletion follows a command that was queued before a ${event}`, async () => {
    const { world, connect } = await backlog(60);
    if (event === 'restart') world.crash('a');
    await world.resize([event === 'move' ? 'b' : 'a']);
    const panel = await connect();
    (await world.connected('pump')).send(publishOf('pump/1', '', { retain }));
    deepEqual(await textsAt(panel), ['in flight', 'flush', '']);
  });
}

test('after a restart, a value waits only for the retained messages in the queue', async () => {
  const { world, service, connect } = await backlog(60);
  await published(service, 'pump/0', 'job');
  world.crash('a');
  await world.resize(['a']);
  const panel = await connect();
  (await world.connected('pump')).send(publishOf('pump/1', 'value', { retain }));
  deepEqual(await textsAt(panel), ['in flight', 'flush', 'value', 'job']);
});

for (const [event, expiry] of Object.entries({ ends: 0, 'goes offline': 60 })) {
  test(`a session that ${event} gives back the memory of its held values`, async () => {
    const { world, panel, service } = await backlog(expiry);
    const outgoingBytes = async () => {
      await world.clock.advance(2000);
      return world.brokers.get('a')!.memory.holders.outgoing;
    };
    service.send(publishOf('pump/1', 'x'.repeat(15_000), { retain }));
    const whileHeld = await outgoingBytes();
    panel.stream.destroy();
    deepEqual([whileHeld > 15_000, await outgoingBytes()], [true, 0]);
    deepEqual(world.brokers.get('a')!.metrics.messagesDroppedSlowClient, 1);
  });
}

test('a value keeps its place when one read of the disk frees several stored messages', async () => {
  const world = await meshWorld(['a']);
  const panel = await world.lasting('panel');
  await subscribe(panel, 'pump/#');
  const service = await world.connected('service');
  const { accepts } = world.engines.get('a')!;
  await published(service, 'pump/0', 'first');
  panel.stream.destroy();
  await world.clock.settle();
  await published(service, 'pump/1', 'flush', { retain });
  await published(service, 'pump/0', 'job');
  const [, [at, { bytes }]] = accepts.held;
  const read = Promise.withResolvers<Uint8Array>();
  accepts.coming.set(at, read.promise);
  const back = await world.lasting('panel');
  service.send(publishOf('pump/1', 'value', { retain }));
  await world.clock.settle();
  read.resolve(bytes);
  deepEqual(await textsAt(back), ['first', 'flush', 'value', 'job']);
});

for (const cause of ['the disk', 'a smaller window']) {
  test(`a value follows a resend that waits for ${cause}`, async () => {
    const world = await meshWorld(['a']);
    const panel = await world.lasting('panel');
    await subscribe(panel, 'pump/#');
    const service = await world.connected('service');
    await published(service, 'pump/0', 'first');
    await published(service, 'pump/1', 'old', { retain });
    panel.stream.destroy();
    await world.clock.settle();
    const { accepts } = world.engines.get('a')!;
    const [, [at, { bytes }]] = accepts.held;
    const read = Promise.withResolvers<Uint8Array>();
    if (cause === 'the disk') accepts.coming.set(at, read.promise);
    const properties = { sessionExpiryInterval: 60, receiveMaximum: cause === 'the disk' ? 9 : 1 };
    const back = await world.lasting('panel', { properties });
    service.send(publishOf('pump/1', 'new', { retain }));
    service.send(publishOf('pump/2', 'other'));
    await published(service, 'pump/1', 'last', { retain });
    read.resolve(bytes);
    deepEqual(await textsAt(back), ['first', 'other', 'old', 'new', 'last']);
  });
}
