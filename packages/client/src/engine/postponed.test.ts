import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { pending, Restarts } from '../testing/restarts.ts';

/** A device with a store. Its server refuses the topic `bad` in this way until `way` is unset. */
async function device(t: TestContext, way: 'code' | 'close' | undefined) {
  t.mock.method(process, 'emitWarning', () => {});
  const restarts = new Restarts(t);
  const server = { way, accepted: [] as string[] };
  let closed: unknown;
  const client = await restarts.start(
    packet => {
      if (packet.type !== PacketType.publish) return undefined;
      const { last } = restarts.network;
      if (closed === last) return [];
      if (packet.topic !== 'bad' || !server.way)
        return void server.accepted.push(Buffer.from(packet.payload).toString());
      if (server.way === 'code')
        return [{ type: PacketType.puback, packetId: packet.packetId, reasonCode: 0x97 }];
      closed = last;
      last.destroy();
      return [];
    },
    { reconnect: { minMs: 100, maxMs: 100, jitter: 'none' } },
  );
  const store = (topic: string, text: string, expiryMs?: number) =>
    pending(restarts, client.publish(topic, text, { qos: 1, until: 'stored', expiryMs }));
  return { restarts, server, client, store };
}

test('refused messages keep their order, expire, and hold up no other topic', async t => {
  const { restarts, server, client, store } = await device(t, 'code');
  await store('bad', '1');
  await store('bad', 'brief', 1_000);
  await store('bad', '2');
  await store('good', 'other');
  await restarts.pass(2_000);
  server.way = undefined;
  await restarts.pass(200);
  assert.deepEqual([server.accepted, client.stats.undelivered], [['other', '1', '2'], 1]);
});

test('a message that closes the connection fails only after the server has taken another', async t => {
  const { restarts, server, client, store } = await device(t, 'close');
  await store('bad', '1');
  await restarts.pass(4_000);
  assert.equal(client.stats.undelivered, 0);
  await store('good', 'other');
  await restarts.pass(3_000);
  assert.deepEqual([server.accepted, client.stats.undelivered], [['other'], 1]);
});

for (const way of ['code', 'close'] as const) {
  test(`a drain leaves a message in the store that is always refused by ${way}`, async t => {
    const { restarts, client, store } = await device(t, way);
    await store('bad', '1');
    void client.close({ drain: true });
    await restarts.pass(3_000);
    assert.equal(client.state, 'closed');
    await restarts.start();
    assert.equal(restarts.published().length, 1);
  });
}

test('a drain waits for the retry of a refused message if the last retry succeeded', async t => {
  const { restarts, server, client, store } = await device(t, 'code');
  await store('bad', '1');
  server.way = undefined;
  await restarts.pass(200);
  server.way = 'code';
  await store('bad', '2');
  server.way = undefined;
  void client.close({ drain: true });
  await restarts.pass(3_000);
  assert.deepEqual([server.accepted, client.state], [['1', '2'], 'closed']);
});
