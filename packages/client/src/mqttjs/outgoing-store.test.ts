/** Messages that wait in a program's own `outgoingStore`. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { systemClock } from '@godwit/runtime';
import { connect } from './connect.ts';
import './node-platform.ts';
import { Fixture } from '@godwit/testkit/fixture';
import { needsPassword, once, owned, serve } from '../testing/mqttjs-clients.ts';
import { Store, type StoredPacket } from './store.ts';

test('messages wait in the store of the program for the next process', async t => {
  const fixture = new Fixture(t);
  const outgoingStore = new Store({ clean: false });
  const options = { outgoingStore, incomingStore: new Store() };
  const early = owned(fixture, connect('mqtt://127.0.0.1:1', options));
  early.publish('kept', 'x', { qos: 1 });
  await early.endAsync();
  const { url, servers } = await serve(fixture, () => undefined);
  const client = owned(fixture, connect(url, options));
  await client.publishAsync('new', 'x', { qos: 1 });
  assert.deepEqual(
    servers[0].got(PacketType.publish).map(({ topic }) => topic),
    ['kept', 'new'],
  );
  await client.endAsync();
});

test('end delivers everything in order, though the store finishes in reverse', async t => {
  const fixture = new Fixture(t);
  const { url, servers } = await serve(fixture, () => undefined);
  const writes: (() => void)[] = [];
  class Reversing extends Store {
    override put(packet: StoredPacket, done: () => void): this {
      writes.push(() => super.put(packet, done));
      systemClock.defer(() => writes.pop()!());
      return this;
    }
  }
  const client = owned(fixture, connect(url, { outgoingStore: new Reversing() }));
  for (const [at, qos] of ([1, 0, 2, 1, 0, 1] as const).entries())
    client.publish(`${at}`, '', { qos });
  await client.endAsync();
  assert.equal(
    servers[0]
      .got(PacketType.publish)
      .map(({ topic }) => topic)
      .join(''),
    '012345',
  );
});

test("a stored message survives a refusal, and reconnect works in the 'error' listener", async t => {
  const fixture = new Fixture(t);
  const { url, servers } = await serve(fixture, needsPassword);
  const client = owned(fixture, connect(url, { username: 'ada', outgoingStore: new Store() }));
  client.publish('kept', '', { qos: 1 }, () => {});
  client.once('error', () => {
    client.options.password = 'right';
    client.reconnect();
  });
  await once(client, 'connect');
  await client.endAsync();
  assert.deepEqual(
    servers[1].got(PacketType.publish).map(({ topic }) => topic),
    ['kept'],
  );
});
