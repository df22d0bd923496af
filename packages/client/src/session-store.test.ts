import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { ErrorCode, MqttError, type PublishError } from './errors.ts';
import type { SessionStore } from './journal/journal.ts';
import './explain.ts';
import type { StoreTable } from './store/store-table.ts';
import { tableStore } from './store/table-store.ts';
import { outcome, Restarts } from './testing/restarts.ts';
import { ScriptedNetwork, welcoming } from './testing/scripted-network.ts';

test('nothing is sent before it is stored', async t => {
  const network = new ScriptedNetwork();
  const writes: (() => void)[] = [];
  const table: StoreTable = {
    open: async () => [],
    write: () => new Promise(resolve => writes.push(resolve)),
    close: async () => {},
  };
  const client = network.client(t, { session: { expiryMs: 'never', store: tableStore(table) } });
  const sent = (): string =>
    network.last.received.map(({ type }) => (type === 3 ? 'PUBLISH' : `${type}`)).join();
  const write = async (): Promise<void> => {
    writes.shift()!();
    await network.clock.settle();
  };
  await network.clock.settle();
  await write();
  void client.publish('t', 'x', { qos: 2 });
  void client.publish('t', 'y', { qos: 1 });
  await network.clock.settle();
  assert.equal(sent(), '1');
  await write();
  assert.equal(sent(), '1,PUBLISH,PUBLISH');
  await write();
  assert.equal(sent(), '1,PUBLISH,PUBLISH,6');
  await write();
  assert.equal(client.stats.inFlight, 0);
  assert.equal(writes.length, 0, 'one write for all of one turn');
});

test('what is withdrawn while the disk is busy never gets there', async t => {
  const network = new ScriptedNetwork();
  network.missing.add('a');
  const batches: number[] = [];
  let finish = (): void => {};
  const table: StoreTable = {
    open: async () => [],
    write: changes => {
      batches.push(changes.size);
      return new Promise(resolve => {
        finish = resolve;
      });
    },
    close: async () => {},
  };
  const queue = { messagesMax: 2, whenFull: 'drop-oldest' } as const;
  const session = { store: tableStore(table) };
  const client = network.client(t, { session, queue });
  await network.clock.settle();
  const dropped = Array.from({ length: 50 }, () => outcome(client.publish('t', 'x', { qos: 1 })));
  await network.clock.settle();
  dropped.push(...Array.from({ length: 50 }, () => outcome(client.publish('t', 'x', { qos: 1 }))));
  finish();
  await network.clock.settle();
  // two messages at a time, and those of the first batch removed by the second
  assert.deepEqual(batches, [2, 6]);
  finish();
  await network.clock.settle();
  const error = await dropped[0];
  assert.equal((error as PublishError).code, ErrorCode.dropped);
});

test('a withdrawn message is gone from the store, too', async t => {
  const restarts = new Restarts(t);
  restarts.network.missing.add('a');
  const client = await restarts.start();
  const failed = outcome(client.publish('t', 'x', { qos: 1, timeoutMs: 50 }));
  await restarts.pass(20);
  assert.equal(restarts.table.size, 1);
  await restarts.pass(60);
  assert.deepEqual(((await failed) as PublishError).delivered, 'no');
  assert.equal(restarts.table.size, 0);
});

test('a store that fails ends the client, with its error', async t => {
  const network = new ScriptedNetwork();
  let isFailing = false;
  const table: StoreTable = {
    open: async () => [],
    write: async () => {
      if (isFailing) throw new Error('the disk is on fire');
    },
    close: async () => {},
  };
  const client = network.client(t, { session: { expiryMs: 'never', store: tableStore(table) } });
  await network.clock.settle();
  assert.equal(client.state, 'connected');
  isFailing = true;
  const failed = outcome(client.publish('t', 'x', { qos: 1 }));
  await network.clock.settle();
  const error = await client.closed;
  assert.deepEqual([error?.code, error?.retryable], [ErrorCode.storeFailed, false]);
  assert.equal(error?.message, "the session's store failed: the disk is on fire");
  assert.equal(((await failed) as MqttError).code, ErrorCode.storeFailed);
  assert.deepEqual(network.last.got(PacketType.publish), []);
});

test('what is stored and makes no sense is an error', async t => {
  const network = new ScriptedNetwork();
  for (const [key, value] of [
    [0, Uint8Array.of(2, 65)],
    [2 ** 16, Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0, 0, 0x30, 9)],
    [2 ** 16 + 1, Uint8Array.of(2, 0, 1)],
  ] as const) {
    const table: StoreTable = {
      open: async () => [[key, value]],
      write: async () => {},
      close: async () => {},
    };
    const client = network.client(t, { session: { store: tableStore(table) } });
    await network.clock.settle();
    const error = await client.closed;
    assert.ok(error instanceof MqttError);
    assert.equal(error.code, ErrorCode.storeFailed);
  }
});

test('the store of another client is refused', async t => {
  const restarts = new Restarts(t);
  await restarts.start();
  await restarts.kill();
  const client = await restarts.start(welcoming(), { clientId: 'other' });
  const error = await client.closed;
  assert.equal(error?.code, ErrorCode.storeFailed);
  assert.match(error?.message ?? '', /holds the session of meter/);
  assert.equal(restarts.network.servers.length, 1);
});

test('a store in use is refused', async t => {
  const restarts = new Restarts(t);
  await restarts.start();
  const client = await restarts.start();
  assert.match((await client.closed)?.message ?? '', /store failed: the table is in use/);
});

test('a client that is closed before its store is open lets it go', async t => {
  const restarts = new Restarts(t);
  const starting = restarts.start();
  const closed = restarts.client.close();
  await starting;
  await closed;
  await restarts.start();
  assert.equal(restarts.client.state, 'connected');
});

test('the store is left alone by options that make no sense', t => {
  let opened = 0;
  const store: SessionStore = {
    open: () => {
      opened += 1;
      return Promise.reject(new Error('nobody holds it'));
    },
  };
  const { network } = new Restarts(t);
  const nonsense = { queue: { messagesMax: -1 }, session: { store } };
  assert.throws(() => network.client(t, nonsense), RangeError);
  assert.equal(opened, 0);
});
