/** The questions of a site about retained values that several homes keep. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { PacketType, type SubackPacket } from '@godwit/protocol';
import { published, textsAt } from '../testing/mesh-clients.ts';
import { meshWorld } from '../testing/mesh-world.ts';
import { subscribe } from '../testing/test-broker.ts';

const broker = { topics: { trustedUsers: ['site7'] }, hooks: { authenticate: () => true } };

async function plant(username = 'site7') {
  const world = await meshWorld(['a', 'b'], { broker });
  const topics = ['same', 'changed', 'added', 'gone'].map(name => world.keyOn('b', `c/${name}`));
  const office = await world.connected(world.keyOn('a', 'office'), { keepAlive: 0 });
  for (const topic of [...topics.slice(0, 3), 'other'])
    await published(office, topic, topic, { retain: true, qos: 1 });
  const properties = { userProperties: [['godwit-state', '1'] as const], receiveMaximum: 2 };
  const site = await world.connected(world.keyOn('a', 'site'), {
    username,
    properties,
    keepAlive: 0,
  });
  await subscribe(site, 'c/#', { qos: 1, retainHandling: 2 });
  const ask = async (...questions: string[]): Promise<string[]> => {
    const options = {
      qos: 0,
      noLocal: false,
      retainAsPublished: false,
      retainHandling: 0,
    } as const;
    site.send({
      type: PacketType.subscribe,
      packetId: 9,
      subscriptions: [{ filter: '$godwit/state', ...options }],
      properties: { userProperties: questions.map(text => ['godwit-state', text] as const) },
    });
    await world.clock.advance(1000);
    const suback = (await site.expect({ type: PacketType.suback })) as SubackPacket;
    return suback.properties?.userProperties?.map(([, answer]) => answer) ?? [];
  };
  return { world, topics, office, site, ask };
}

function have(...values: (readonly [topic: string, text: string])[]): string {
  const bytes = Buffer.alloc(8 * values.length);
  for (const [at, [topic, text]] of values.entries()) {
    bytes.writeUInt32BE(crc32(topic), 8 * at);
    bytes.writeUInt32BE(crc32(text, crc32(topic)), 8 * at + 4);
  }
  return `have ${bytes.toString('base64')}`;
}

test('a site gets the values that it lacks, and learns which topics have none', async () => {
  const { topics, site, ask } = await plant();
  const [same, changed, added, gone] = topics;
  const answers = await ask(have([same, same], [changed, 'old'], [gone, 'old']), 'send c/#');
  deepEqual(answers, ['ok', `ok ${Buffer.of(0b100).toString('base64')}`]);
  deepEqual((await textsAt(site)).sort(), [added, changed]);
});

test('a site learns when the values of another home were set or deleted', async () => {
  const { world, topics, office, site, ask } = await plant();
  const [same, changed, , never] = topics;
  const properties = { userProperties: [['godwit-via', 'a.b c'] as const] };
  await published(office, changed, '', { retain: true, properties });
  await world.clock.advance(60_000);
  await textsAt(site);
  for (const topic of [same, changed, never]) await subscribe(site, topic, { retainHandling: 2 });
  const answers = await ask(`age ${same}`, `age ${changed}`, `age ${never}`);
  match(answers.join(), /^ok 6\d\.\d+,gone 6\d\.\d+ a\.b c,ok$/);
  const entries = Buffer.alloc(24);
  for (const [at, number] of [crc32(changed), 50, crc32(changed), 90, crc32(never), 90].entries())
    entries.writeUInt32BE(number, 4 * at);
  const [, bits] = await ask(`have ${entries.toString('base64')}`, 'gone c/#');
  equal(bits, `ok ${Buffer.of(0b010).toString('base64')}`);
});

test('nothing is compared or called absent while a home is down', async () => {
  const { world, topics, ask } = await plant();
  match((await ask('sum c/#'))[0], /^ok \d+$/);
  world.crash('b');
  await world.clock.advance(10_000);
  deepEqual(await ask('sum c/#', have([topics[0], 'old']), 'send c/#'), ['busy', 'ok', 'busy']);
});

test('nothing is compared while older messages wait for the site', async () => {
  const { office, site, ask } = await plant();
  for (const text of ['1', '2', '3']) await published(office, 'c/command', text);
  for (const _ of [1, 2]) await site.expect({ type: PacketType.publish });
  deepEqual(await ask('sum c/#'), ['busy']);
});

test('only a trusted user gets answers, and only about its subscriptions', async () => {
  const { ask } = await plant();
  deepEqual(await ask('sum #', 'age other', 'x', 'have ?'), [
    'unknown',
    'unknown',
    'unknown',
    'ok',
  ]);
  equal((await (await plant('guest')).ask('sum c/#')).length, 0);
});
