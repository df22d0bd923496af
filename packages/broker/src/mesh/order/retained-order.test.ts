/** Late messages and held wills neither replace a newer retained value nor stay a subscriber's last. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType, type QoS } from '@godwit/protocol';
import type { RawClient } from '@godwit/testkit';
import { messagesAt, published, textsAt } from '../../testing/mesh-clients.ts';
import { MeshWorld, meshWorld } from '../../testing/mesh-world.ts';
import { publishOf, subscribe, textOf } from '../../testing/test-broker.ts';

const homes = ['a', 'b', 'c'];

async function retainedOf(world: MeshWorld, topic: string): Promise<string[]> {
  const reader = await world.connected('reader');
  await subscribe(reader, topic, { qos: 0 });
  return textsAt(reader);
}

/** Home a accepts `old` first, but the other homes get it after `text`, which home b accepts. */
async function race(world: MeshWorld, topic: string, qos: QoS, text = 'new', onB?: RawClient) {
  const onA = await world.connected(world.keyOn('a', 'pub'));
  const second = onB ?? (await world.connected(world.keyOn('b', 'pub')));
  world.silence('a');
  onA.send(publishOf(topic, 'old', { qos, retain: true }));
  await world.clock.advance(10);
  second.send(publishOf(topic, text, { qos, retain: true }));
  await world.clock.advance(10);
  world.endSilence();
  await world.clock.settle();
}

for (const keeper of homes) {
  for (const [qos, text] of [
    [0, 'new'],
    [1, 'new'],
    [1, ''],
  ] as const) {
    test(`all end with "${text}" after a race with QoS ${qos} on a topic of ${keeper}`, async () => {
      const world = new MeshWorld(homes);
      world.dateErrorsMs.set('a', 60_000);
      await world.heal();
      const topic = world.keyOn(keeper, 'mode/');
      const displays = await Promise.all(homes.map(home => world.lasting(world.keyOn(home, 'd'))));
      for (const display of displays) await subscribe(display, 'mode/#');
      await race(world, topic, qos, text);
      await world.clock.advance(2000);
      const seen = [];
      for (const display of displays) seen.push(await textsAt(display));
      deepEqual(seen, [
        ['old', text],
        [text, 'old', text],
        [text, 'old', text],
      ]);
      deepEqual(await retainedOf(world, topic), text ? [text] : []);
      deepEqual(
        homes.map(home => world.brokers.get(home)!.metrics.retainedRepeated),
        [0, 1, 1],
      );
    });
  }
}

for (const home of homes) {
  test(`a subscriber on ${home} that reads its retained messages during a race ends with the winner`, async () => {
    const world = await meshWorld(homes);
    const topics = Array.from({ length: 9 }, (_, n) => `mode/${n}`);
    const writer = await world.connected('writer');
    for (const topic of topics) writer.send(publishOf(topic, 'first', { qos: 1, retain: true }));
    await world.clock.advance(1000);
    const properties = { receiveMaximum: 1 };
    const slow = await world.connected(world.keyOn(home, 'slow'), { properties });
    await subscribe(slow, 'mode/#', { qos: 1 });
    for (const topic of topics) await race(world, topic, 1);
    await world.clock.advance(2000);
    const last = new Map((await messagesAt(slow)).map(one => [one.topic, textOf(one)]));
    deepEqual(last, new Map(topics.map(topic => [topic, 'new'])));
  });
}

for (const third of ['dead', 'running', 'absent']) {
  test(`a new subscriber gets the value that waited for a cut-off home, while a third is ${third}`, async () => {
    const world = await meshWorld(third === 'absent' ? ['a', 'b'] : homes);
    const topic = world.keyOn('a', 'mode/');
    const writer = await world.connected(world.keyOn('b', 'pub'));
    writer.send(publishOf(topic, 'old', { qos: 1, retain: true }));
    await world.clock.advance(1000);
    if (third === 'dead') world.crash('c');
    world.isolate('a');
    await world.clock.advance(10_000);
    writer.send(publishOf(topic, 'new', { qos: 1, retain: true }));
    await world.clock.settle();
    world.isolated.clear();
    const display = await world.connected(world.keyOn('b', 'display'));
    await Promise.all([subscribe(display, 'mode/#', { qos: 1 }), world.clock.advance(10_000)]);
    deepEqual(await textsAt(display), ['new']);
  });
}

test('a repeat spares QoS 2, No Local, shared groups and readers', async () => {
  const world = await meshWorld(homes, { broker: { readers: { all: { filters: ['mode'] } } } });
  const rows = [
    ['mode', { noLocal: true, qos: 1 }, ['old']],
    ['mode', { noLocal: true, qos: 1 }, ['new', 'old', 'new']],
    ['mode', { qos: 2 }, ['new', 'old']],
    ['$share/g/mode', { qos: 1 }, ['new', 'old']],
  ] as const;
  const clients = await Promise.all(rows.map((_, n) => world.connected(world.keyOn('b', `${n}-`))));
  for (const [n, [filter, options]] of rows.entries()) await subscribe(clients[n], filter, options);
  await race(world, 'mode', 2, 'new', clients[0]);
  await world.clock.advance(1000);
  for (const [n, [, , texts]] of rows.entries()) deepEqual(await textsAt(clients[n]), texts);
  equal((await world.brokers.get('b')!.reader('all').read(10, 1000))!.timesMs.length, 2);
});

test('a repeat evicts no queued message', async () => {
  const broker = { queueFullPolicy: 'drop-oldest', limits: { queueMessagesMax: 2 } } as const;
  const world = await meshWorld(homes, { broker });
  const id = world.keyOn('c', 'display');
  const display = await world.lasting(id);
  await subscribe(display, 'mode');
  display.stream.destroy();
  await race(world, 'mode', 1);
  await world.clock.advance(1000);
  deepEqual(await textsAt(await world.lasting(id)), ['new', 'old']);
});

const departures: Record<string, (world: MeshWorld) => Promise<unknown>> = {
  'its home stops': async world => {
    await Promise.all([world.brokers.get('c')!.close(), world.clock.advance(6000)]);
    world.crash('c');
    await world.heal();
  },
  'it moves': async world => {
    const resizing = world.resize(['a', 'b']);
    await Promise.all([resizing, world.brokers.get('c')!.mesh!.refresh()]);
  },
};

for (const [name, depart] of Object.entries(departures)) {
  test(`a session gets its repeat before ${name}`, async () => {
    const world = await meshWorld(homes, { mesh: { sharesPerMove: 1024 } });
    const id = world.keyOn('c', 'display');
    const display = await world.lasting(id);
    await subscribe(display, 'mode');
    display.stream.destroy();
    await race(world, 'mode', 1);
    await depart(world);
    deepEqual(await textsAt(await world.lasting(id)), ['new', 'old', 'new']);
  });
}

test('a value that was stuck in a dead home for minutes is not the last', async () => {
  const world = await meshWorld(homes);
  const [topic, id] = [world.keyOn('b', 'mode/'), world.keyOn('c', 'display')];
  const display = await world.lasting(id);
  await subscribe(display, topic);
  display.stream.destroy();
  const onA = await world.connected(world.keyOn('a', 'pub'));
  world.isolate('a');
  onA.send(publishOf(topic, 'old', { qos: 1, retain: true }));
  await world.clock.advance(10);
  world.crash('a');
  await published(await world.connected(world.keyOn('b', 'pub')), topic, 'new', { retain: true });
  world.crash('c');
  await world.start('c');
  await world.clock.advance(120_000);
  await world.heal();
  await world.clock.advance(1000);
  deepEqual(await textsAt(await world.lasting(id)), ['new', 'old', 'new']);
});

test('a later value is retained although its home started alone with an old date', async () => {
  const world = await meshWorld(homes, { disk: 'none' });
  const topic = world.keyOn('b', 'mode/');
  await published(await world.connected(world.keyOn('b', 'pub')), topic, 'old', { retain: true });
  world.crash('a');
  world.isolate('a');
  world.dateErrorsMs.set('a', -86_400_000);
  await world.start('a');
  await world.clock.advance(4000);
  world.brokers.get('a')!.publish(topic, 'new', { qos: 1, retain: true });
  await world.heal();
  deepEqual(await retainedOf(world, topic), ['new']);
});

/** A lamp on home a with a will on a topic of home c, and a monitor on home b. */
async function lamp(qos: QoS, willGraceMs: number) {
  const world = await meshWorld(homes, { broker: { willGraceMs }, mesh: { sharesPerMove: 1024 } });
  const topic = world.keyOn('c', 'status/');
  const monitor = await world.lasting(world.keyOn('b', 'monitor'));
  await subscribe(monitor, topic);
  const will = { topic, payload: Buffer.from('offline'), qos, retain: true };
  await world.connected(world.keyOn('a', 'lamp'), { will });
  const setOnline = async (home: string): Promise<void> => {
    await world.clock.advance(10);
    const again = await world.connected(world.keyOn(home, 'again'));
    again.send(publishOf(topic, 'online', { qos, retain: true }));
    again.send({ type: PacketType.disconnect, reasonCode: 0 });
    await world.clock.advance(10);
  };
  return { world, topic, monitor, will, setOnline };
}

/** `-a` crashes home a, `~a` stops it, `+` starts all homes, and `a` retains "online" on home a. */
const histories: [steps: string, isPublished: boolean][] = [
  ['b wait -a +', true],
  ['a -a +', true],
  ['b ~a +', true],
  ['b shrink', true],
  ['-a b +', false],
  ['~a b +', false],
  ['-a + a', false],
  ['-a + c', false],
  ['-a b + -c + -a +', false],
  ['-a + b ~a +', false],
  ['shrink b', false],
  ['-a b shrink', false],
];

for (const [steps, isPublished] of histories) {
  for (const qos of [0, 1] as const) {
    test(`a held QoS ${qos} will is ${isPublished ? 'published' : 'discarded'} after ${steps}`, async () => {
      const { world, topic, monitor, setOnline } = await lamp(qos, 20_000);
      for (const step of steps.split(' ')) {
        if (step[0] === '~')
          await Promise.all([world.brokers.get(step[1])!.close(), world.clock.advance(6000)]);
        if (step.length === 2) world.crash(step[1]);
        else if (step === '+') await world.heal();
        else if (step === 'wait') await world.clock.advance(1000);
        else if (step === 'shrink') await world.resize(['b', 'c']);
        else await setOnline(step);
      }
      await world.clock.advance(25_000);
      const texts = isPublished ? ['online', 'offline'] : ['online'];
      deepEqual(await textsAt(monitor), texts);
      deepEqual(await retainedOf(world, topic), texts.slice(-1));
    });
  }
}

test('a will with a short grace period waits until its home has heard the peers', async () => {
  const { world, monitor, setOnline } = await lamp(1, 1000);
  world.crash('a');
  await setOnline('b');
  world.isolate('a');
  await world.start('a');
  await world.clock.advance(2500);
  await world.heal();
  await world.clock.advance(3000);
  deepEqual(await textsAt(monitor), ['online']);
});

test('the other homes drop a held will whose home has not heard of the newer value', async () => {
  const { world, topic, monitor, setOnline } = await lamp(1, 5000);
  world.crash('a');
  await world.heal();
  world.isolate('a');
  await setOnline('b');
  await world.clock.advance(8000);
  await world.heal();
  equal(world.brokers.get('a')!.metrics.willsPublished, 1);
  deepEqual(await textsAt(monitor), ['online']);
  deepEqual(await retainedOf(world, topic), ['online']);
});

for (const isOutdated of [false, true]) {
  test(`held wills on one topic are all ${isOutdated ? 'discarded' : 'published'}`, async () => {
    const { world, monitor, will, setOnline } = await lamp(1, 5000);
    await world.connected(world.keyOn('a', 'second'), { will });
    await world.connected(world.keyOn('c', 'third'), { will });
    for (const home of ['a', 'c']) {
      world.crash(home);
      await world.heal();
      await world.clock.advance(2000);
    }
    if (isOutdated) await setOnline('a');
    await world.clock.advance(8000);
    deepEqual(await textsAt(monitor), isOutdated ? ['online'] : Array(3).fill('offline'));
    equal(world.brokers.get('a')!.metrics.willsOutdated, isOutdated ? 2 : 0);
  });
}

test('a will that is due while its home is starting is published after the start', async () => {
  const { world, monitor } = await lamp(1, 1000);
  world.crash('a');
  world.isolate('a');
  await world.start('a');
  await world.clock.advance(2500);
  await world.heal();
  await world.clock.advance(3000);
  deepEqual(await textsAt(monitor), ['offline']);
});

for (const home of homes) {
  test(`a held will without RETAIN is published after a value from home ${home}`, async () => {
    const { world, topic, monitor, will, setOnline } = await lamp(1, 5000);
    const event = { ...will, payload: Buffer.from('gone'), retain: false };
    await world.connected(world.keyOn('a', 'second'), { will: event });
    await world.clock.advance(100);
    world.crash('a');
    await world.heal();
    await setOnline(home);
    await world.clock.advance(8000);
    deepEqual(await textsAt(monitor), ['online', 'gone']);
    deepEqual(await retainedOf(world, topic), ['online']);
  });
}

test('a held will that another home has dropped is not sent to its shared group again', async () => {
  const { world, topic, setOnline } = await lamp(1, 5000);
  const worker = await world.connected(world.keyOn('b', 'worker'));
  await subscribe(worker, `$share/g/${topic}`, { qos: 1 });
  await subscribe(await world.connected(world.keyOn('b', 'display')), topic);
  world.crash('a');
  await world.heal();
  await world.clock.advance(4500);
  world.silence('a');
  await setOnline('b');
  await world.clock.advance(1800);
  world.endSilence();
  await world.clock.advance(5000);
  equal(world.brokers.get('a')!.metrics.willsPublished, 1);
  deepEqual(await textsAt(worker), ['online']);
});
