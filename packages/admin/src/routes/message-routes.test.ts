import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { adminBench, json, post } from '../testing/admin-bench.ts';

test('POST /messages with QoS 1 waits for the storage, and reports a refusal', async t => {
  const { broker, call, client, audit } = await adminBench(t);
  const publish = (topic: string, retain = false): Promise<Response> =>
    call('/api/v1/messages', post({ topic, payload: 'x', qos: 1, retain }));
  const subscriber = await client('subscriber');
  const subscription = {
    filter: 'wanted',
    qos: 1,
    noLocal: false,
    retainAsPublished: false,
    retainHandling: 0,
  } as const;
  subscriber.send({ type: PacketType.subscribe, packetId: 1, subscriptions: [subscription] });
  await subscriber.expect(PacketType.suback);

  const synced = Promise.withResolvers<void>();
  const publishDurably = broker.publishDurably.bind(broker);
  broker.publishDurably = messages =>
    Promise.all([publishDurably(messages), synced.promise]).then(([result]) => result);
  const answer = publish('wanted');
  await subscriber.expect(PacketType.publish);
  await call('/livez');
  deepEqual(audit, [], 'the request has not been answered');
  synced.resolve();
  deepEqual(await json(await answer), { isWanted: true });

  deepEqual(await json(await publish('a/'.repeat(broker.limits.topicLevelsMax))), {
    isWanted: false,
  });
  broker.setLimits({ retainedMessagesMax: 1 });
  deepEqual(await json(await publish('first', true)), { isWanted: false });
  equal((await publish('second', true)).status, 409);
  await broker.close();
  equal((await publish('late')).status, 503);
});

test('retained messages are searched, and removed by a filter', async t => {
  const { broker, call } = await adminBench(t);
  const old = Array.from({ length: 1200 }, (_, at) => `old/${at}`);
  for (const topic of [...old, 'old', 'older/Hall']) broker.publish(topic, 'x', { retain: true });
  const topics = async (query = ''): Promise<string[]> => {
    const { items } = await json(await call(`/api/v1/retained?${query}`));
    return items.map(({ topic }: { topic: string }) => topic);
  };
  const remove = (query: string) => call(`/api/v1/retained?${query}`, { method: 'DELETE' });
  deepEqual(await topics('search=r/hA'), ['older/Hall']);
  equal((await remove('')).status, 400);
  equal((await remove('filter=old/%23/1')).status, 400);
  deepEqual(await json(await remove('filter=old/%23&dryRun=true')), { removed: 1201 });
  deepEqual(await json(await remove('filter=old/%23')), { removed: 1201 });
  deepEqual(await topics(), ['older/Hall']);
});

test('a removal returns no more than 8 MiB of copies', async t => {
  const { broker, call } = await adminBench(t);
  const topics = ['a', 'b', 'c'];
  for (const topic of topics) broker.publish(topic, new Uint8Array(2_500_000), { retain: true });
  const { removed, copies } = await json(await call('/api/v1/retained/remove', post({ topics })));
  deepEqual([removed, copies.length], [3, 2]);
});

test('an undo restores a message unless it has expired or its topic has a new value', async t => {
  const { broker, call } = await adminBench(t);
  const topics = ['lasting', 'expiring', 'expired', 'replaced'];
  for (const topic of topics) broker.publish(topic, 'old', { retain: true });
  const { copies } = await json(await call('/api/v1/retained/remove', post({ topics })));
  copies[1].expiresAtMs = Date.UTC(2099, 0);
  copies[2].expiresAtMs = 1;
  broker.publish('replaced', 'new', { retain: true });
  const answer = await json(await call('/api/v1/retained/restore', post({ copies })));
  deepEqual(answer, { restored: 2, refused: [] });
  const payloads = topics.map(topic => broker.inspector.retainedMessage(topic)?.payload);
  deepEqual(
    payloads.map(bytes => new TextDecoder().decode(bytes)),
    ['old', 'old', '', 'new'],
  );
});

test('a search finds text in topics and in payloads, in any case', async t => {
  const { broker, call } = await adminBench(t);
  for (const [topic, payload] of [
    ['Hall', 'x'],
    ['lamp', 'the HALL'],
    ['shed', 'x'],
  ])
    broker.publish(topic, payload, { retain: true });
  const { items } = await json(await call('/api/v1/retained?find=hAll'));
  deepEqual(items.map(({ topic }: { topic: string }) => topic).sort(), ['Hall', 'lamp']);
});

test('a removal skips absent topics, copies properties, and is audited like its undo', async t => {
  const { broker, call, audit } = await adminBench(t);
  broker.publish('lamp', 'x', {
    retain: true,
    properties: { correlationData: Uint8Array.of(0, 255) },
  });
  const remove = () => call('/api/v1/retained/remove', post({ topics: ['lamp', 'absent'] }));
  const { removed, copies } = await json(await remove());
  deepEqual([removed, copies[0].properties], [1, { correlationData: 'AP8=' }]);
  await call('/api/v1/retained/restore', post({ copies }));
  match(JSON.stringify(audit), /"lamp","absent".*"lamp"/);
  broker.publishDurably = () => Promise.reject(new Error('the disk has failed'));
  equal((await remove()).ok, false, 'the answer waits for the storage');
});

test('a removal copies its messages without a search of all homes', async t => {
  const { broker, call } = await adminBench(t);
  const search = t.mock.method(broker.inspector, 'eachRetained');
  const properties = { contentType: 'text/plain', messageExpiryInterval: 3600 };
  broker.publish('lamp', 'x', { retain: true, properties });
  const { copies } = await json(await call('/api/v1/retained/remove', post({ topics: ['lamp'] })));
  deepEqual([copies[0].properties, search.mock.callCount()], [{ contentType: 'text/plain' }, 0]);
});

test('POST /messages carries every property of MQTT 5, and names an invalid one', async t => {
  const { broker, call } = await adminBench(t);
  const properties = {
    payloadFormatIndicator: 1,
    messageExpiryInterval: 600,
    contentType: 'text/plain',
    responseTopic: 'replies/1',
    correlationData: 'AP8=',
    userProperties: [
      ['by', 'anna'],
      ['by', 'ben'],
    ],
  };
  for (const qos of [0, 1]) {
    await call(
      '/api/v1/messages',
      post({ topic: `${qos}`, payload: 'x', qos, retain: true, properties }),
    );
    const kept = broker.inspector.retainedProperties(`${qos}`)!;
    const correlationData = Buffer.from(kept.correlationData!).toString('base64');
    deepEqual(JSON.parse(JSON.stringify({ ...kept, correlationData })), properties);
  }
  for (const wrong of [
    { responseTopic: 'a/#' },
    { contentType: 'a\0' },
    { userProperties: [['a', 'ä'.repeat(40_000)]] },
    { correlationData: Buffer.alloc(65_536).toString('base64') },
    { messageExpiryInterval: -1 },
    { topicAlias: 1 },
    { payloadFormatIndicator: 1 },
  ]) {
    const { status, detail } = await json(
      await call(
        '/api/v1/messages',
        post({ topic: 'a', payloadBase64: '/w==', properties: wrong }),
      ),
    );
    equal(status, 400);
    match(detail, new RegExp(Object.keys(wrong)[0]));
  }
});
