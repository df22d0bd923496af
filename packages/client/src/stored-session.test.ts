import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { ErrorCode, PublishError } from './errors.ts';
import { outcome, pending, present, Restarts } from './testing/restarts.ts';
import { answering, welcoming } from './testing/scripted-network.ts';
import { publish } from './testing/scripted-server.ts';

test('what was queued offline is sent in order after a restart', async t => {
  const restarts = new Restarts(t);
  restarts.network.missing.add('a');
  const client = await restarts.start();
  for (const [at, qos] of ([1, 2, 0, 1] as const).entries()) {
    void client.publish('t', `${at}`, { qos }).catch(() => {});
  }
  await restarts.pass(20);
  await restarts.kill();
  restarts.network.missing.clear();
  await restarts.start();
  assert.deepEqual(restarts.published(), [
    ['0', 1, false],
    ['1', 2, false],
    ['2', 0, false],
    ['3', 3, false],
  ]);
  await restarts.pass(50);
  assert.equal(restarts.client.stats.queued + restarts.client.stats.inFlight, 0);
  await pending(restarts, restarts.client.close());
  assert.equal(restarts.table.size, 1, 'the client id is all that is left');
});

test('what was in flight goes out again, marked as sent before, and before what was not', async t => {
  const restarts = new Restarts(t);
  const client = await restarts.start(answering({ properties: { receiveMaximum: 2 } }));
  for (const text of ['a', 'b', 'c']) void client.publish('t', text, { qos: 1 }).catch(() => {});
  await restarts.pass(20);
  assert.deepEqual(restarts.published(), [
    ['a', 1, false],
    ['b', 2, false],
  ]);
  await restarts.kill();
  await restarts.start(welcoming(present));
  const [connect] = restarts.network.last.got(PacketType.connect);
  assert.equal(connect.cleanStart, false);
  assert.deepEqual(restarts.published(), [
    ['a', 1, true],
    ['b', 2, true],
    ['c', 3, false],
  ]);
});

test('QoS 2: PUBREL is all that is sent of what the server has taken over', async t => {
  const restarts = new Restarts(t);
  const client = await restarts.start(packet => {
    if (packet.type === PacketType.connect) return undefined;
    if (packet.type !== PacketType.publish) return [];
    return [{ type: PacketType.pubrec, packetId: packet.packetId, reasonCode: 0 }];
  });
  void client.publish('t', 'x', { qos: 2 }).catch(() => {});
  await restarts.pass(20);
  assert.equal(restarts.network.last.got(PacketType.pubrel).length, 1);
  await restarts.kill();
  await restarts.start(welcoming(present));
  assert.deepEqual(restarts.published(), []);
  assert.equal(restarts.network.last.got(PacketType.pubrel)[0].packetId, 1);
  await restarts.pass(20);
  assert.equal(restarts.client.stats.inFlight, 0);
});

test('a message of QoS 2 that was consumed is not passed on again after a restart', async t => {
  const restarts = new Restarts(t);
  const client = await restarts.start();
  const subscription = await pending(restarts, client.subscribe('t', { qos: 2 }));
  const message = publish({ topic: 't', qos: 2, packetId: 9, payload: Uint8Array.of(1) });
  restarts.network.last.script = packet => (packet.type === PacketType.pubrec ? [] : undefined);
  restarts.network.last.send(message);
  await restarts.pass(10);
  const iterator = subscription[Symbol.asyncIterator]();
  (await iterator.next()).value?.ack();
  await restarts.pass(10);
  assert.equal(restarts.network.last.got(PacketType.pubrec).length, 1);
  await restarts.kill();

  const next = await restarts.start(welcoming(present));
  const unhandled: unknown[] = [];
  next.on('unhandled', each => unhandled.push(each));
  restarts.network.last.send({ ...message, dup: true });
  await restarts.pass(20);
  assert.deepEqual(unhandled, []);
  assert.equal(restarts.network.last.got(PacketType.pubrec).length, 1);
  // released, the identifier stands for another message
  restarts.network.last.send({ ...message, dup: true });
  await restarts.pass(20);
  assert.equal(unhandled.length, 1);
});

test('a server that has lost the session gets new messages', async t => {
  const restarts = new Restarts(t);
  const client = await restarts.start(answering());
  for (const text of ['a', 'b']) void client.publish('t', text, { qos: 2 }).catch(() => {});
  client.on('unhandled', () => {});
  await restarts.pass(20);
  restarts.network.last.send(publish({ topic: 't', qos: 2, packetId: 9 }));
  await restarts.pass(20);
  assert.equal(restarts.network.last.got(PacketType.pubrec).length, 1);
  await restarts.kill();
  const next = await restarts.start(welcoming());
  assert.deepEqual(restarts.published(), [
    ['a', 3, false],
    ['b', 4, false],
  ]);
  const unhandled: unknown[] = [];
  next.on('unhandled', each => unhandled.push(each));
  restarts.network.last.send(publish({ topic: 't', qos: 2, packetId: 9, dup: true }));
  await restarts.pass(20);
  assert.equal(unhandled.length, 1);
});

test('an id that the server assigned is used after a restart', async t => {
  const restarts = new Restarts(t);
  const script = welcoming({ properties: { assignedClientIdentifier: 'made-up' } });
  await restarts.start(script, { clientId: '' });
  await restarts.kill();
  await restarts.start(welcoming(present), { clientId: '' });
  const [connect] = restarts.network.last.got(PacketType.connect);
  assert.deepEqual([connect.clientId, connect.cleanStart], ['made-up', false]);
});

test('a closed client leaves its messages for the next one, and lets the store go', async t => {
  const restarts = new Restarts(t);
  restarts.network.missing.add('a');
  const client = await restarts.start();
  const acked = outcome(client.publish('t', 'x', { qos: 1 }));
  const closed = client.close();
  await restarts.pass(20);
  await closed;
  const error = await acked;
  assert.ok(error instanceof PublishError);
  assert.deepEqual([error.code, error.delivered], [ErrorCode.closed, 'maybe']);
  restarts.network.missing.clear();
  await restarts.start();
  assert.deepEqual(restarts.published(), [['x', 1, false]]);
});

test('draining waits for what an earlier process left', async t => {
  const restarts = new Restarts(t);
  restarts.network.missing.add('a');
  const client = await restarts.start();
  await pending(restarts, client.publish('t', 'x', { qos: 1, until: 'stored' }));
  await restarts.kill();
  restarts.network.missing.clear();
  const starting = restarts.start();
  const closed = restarts.client.close({ drain: true });
  await starting;
  await restarts.pass(100);
  await closed;
  assert.deepEqual(restarts.published(), [['x', 1, false]]);
  assert.equal(restarts.table.size, 1);
});

test('what is published before the store is open comes after what it holds', async t => {
  const restarts = new Restarts(t);
  restarts.network.missing.add('a');
  const client = await restarts.start();
  await pending(restarts, client.publish('t', 'old', { qos: 1, until: 'stored' }));
  await restarts.kill();
  restarts.network.missing.clear();
  const starting = restarts.start(answering());
  const published = restarts.client.publish('t', 'new', { qos: 1, until: 'stored' });
  await starting;
  await published;
  assert.deepEqual(restarts.published(), [
    ['old', 1, false],
    ['new', 2, false],
  ]);
});
