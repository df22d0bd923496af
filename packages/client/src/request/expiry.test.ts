import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { sleep } from '@godwit/runtime';
import { persistent, ReceivingClient } from '../testing/receiving-client.ts';
import { Requester } from './requester.ts';
import { respond } from './responder.ts';

const lasting = (messageExpiryInterval?: number) => ({ responseTopic: 'r', messageExpiryInterval });
const marked = { ...lasting(1), userProperties: [['godwit-expired', '']] as [string, string][] };

for (const [title, fields, runs] of [
  ['a resend without a lifetime', { dup: true, properties: lasting(0) }, false],
  ['a resend in its last second', { dup: true, properties: lasting(1) }, true],
  ['a resend that never expires', { dup: true, properties: lasting() }, true],
  ['a first delivery in its last second', { properties: lasting(0) }, true],
  ['a request that its sender has marked as expired', { properties: marked }, false],
] as const) {
  test(`${title} ${runs ? 'runs' : 'does not run'}`, async t => {
    const world = new ReceivingClient(t);
    const responder = await world.settled(respond(world.mqtt, 'lock', () => 'done', { qos: 1 }));
    await world.send('lock', fields);
    deepEqual([responder.answered, responder.expired, world.answers], [+runs, +!runs, [1]]);
  });
}

for (const place of ['behind another request', 'for its responder', 'in middleware']) {
  test(`a request expires while it waits ${place}`, async t => {
    const pause = () => sleep(world.clock, 2500);
    const use = [{ receive: (_: unknown, next: () => void) => void pause().then(next) }];
    const world: ReceivingClient = new ReceivingClient(t, {
      ...persistent,
      ...(place === 'in middleware' && { use }),
    });
    const ran: string[] = [];
    const answer = async ({ topic }: { topic: string }): Promise<string> => {
      if (ran.push(topic) === 1 && place === 'behind another request') await pause();
      return 'done';
    };
    const start = () => world.settled(respond(world.mqtt, '+', answer, { qos: 1 }));
    if (place !== 'for its responder') await start();
    for (const seconds of [9, 2, 3])
      await world.send(`${seconds}`, { properties: lasting(seconds) });
    await world.clock.advance(2500);
    if (place === 'for its responder') await start();
    await world.clock.advance(0);
    deepEqual(ran, ['9', '3']);
  });
}

test('the wait for a connection shortens the lifetime of a request', async t => {
  const world = new ReceivingClient(t, { reconnect: { retry: () => 4000 } });
  await world.clock.settle();
  world.last.destroy();
  await world.clock.settle();
  new Requester(world.mqtt, { clock: world.clock })
    .request('lock', '', { timeoutMs: 5000 })
    .catch(() => {});
  await world.clock.advance(4000);
  equal(world.last.got(PacketType.publish)[0].properties?.messageExpiryInterval, 1);
});

test('a request that expires in flight is not resent, or is marked if it has QoS 2', async t => {
  const world = new ReceivingClient(t, { ...persistent, reconnect: { retry: () => 4000 } });
  await world.clock.settle();
  const messages = {
    late: { qos: 1, expiryMs: 1000, responseTopic: 'r' },
    exact: { qos: 2, expiryMs: 1000, responseTopic: 'r' },
    fresh: { qos: 1, expiryMs: 4500, responseTopic: 'r' },
    reading: { qos: 1, expiryMs: 1000 },
  } as const;
  const [late] = Object.entries(messages).map(([topic, init]) =>
    world.mqtt.publish(topic, '', init).catch(error => error),
  );
  world.last.destroy();
  await world.clock.advance(4001);
  deepEqual(
    world.last.got(PacketType.publish).map(one => [one.topic, one.properties?.userProperties]),
    [
      ['exact', marked.userProperties],
      ['fresh', undefined],
      ['reading', undefined],
    ],
  );
  const { code, delivered } = await late;
  deepEqual([code, delivered, world.mqtt.stats.inFlight], ['expired', 'maybe', 0]);
});
