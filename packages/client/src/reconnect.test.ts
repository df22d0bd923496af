/** `reconnect()`, as an app calls it when it returns to the foreground. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { createClient } from './connect.ts';
import { ScriptedNetwork } from './testing/scripted-network.ts';

test('a waiting client tries at once, and its back-off starts anew', async t => {
  const network = new ScriptedNetwork();
  network.missing.add('a');
  const client = network.client(t);
  await network.clock.advance(16_000);
  const attempts = network.dialled.length;
  client.reconnect();
  await network.clock.settle();
  deepEqual([network.dialled.length, client.state], [attempts + 1, 'waiting']);
  network.missing.clear();
  await network.clock.advance(1000);
  equal(client.state, 'connected');
});

test('a connection is kept while it answers, and replaced after 3 s of silence', async t => {
  const network = new ScriptedNetwork();
  const client = network.client(t);
  await network.clock.advance(10);
  client.reconnect();
  await network.clock.advance(5000);
  deepEqual([network.dialled.length, network.last.got(PacketType.pingreq).length], [1, 1]);
  network.last.script = () => [];
  client.reconnect();
  await network.clock.advance(2999);
  client.reconnect();
  equal(client.state, 'connected');
  await network.clock.advance(1001);
  deepEqual([network.dialled.length, client.state], [2, 'connected']);
});

test('an attempt that hangs is replaced, and a closed client stays closed', async () => {
  const { clock, transport: working, dialled } = new ScriptedNetwork();
  const signals: AbortSignal[] = [];
  const client = createClient('memory://a', {
    clock,
    transport: (url, options) =>
      signals.push(options.signal) === 1 ? new Promise(() => {}) : working(url, options),
  });
  await clock.settle();
  client.reconnect();
  await clock.settle();
  deepEqual([signals[0].aborted, client.state], [true, 'connected']);
  client.reconnect();
  await Promise.all([client.close(), clock.settle()]);
  client.reconnect();
  await clock.settle();
  deepEqual([client.state, dialled.length, clock.timerCount], ['closed', 1, 0]);
});

test('a retry that gets no CONNACK is replaced after 3 s, but the first attempt keeps its time', async t => {
  const network = new ScriptedNetwork();
  network.script = () => [];
  const client = network.client(t, { connectTimeoutMs: 20_000 });
  await network.clock.settle();
  client.reconnect();
  await network.clock.advance(19_000);
  equal(network.dialled.length, 1);
  await network.clock.advance(3000);
  equal(network.dialled.length, 2);
  network.script = () => undefined;
  client.reconnect();
  await network.clock.advance(5000);
  deepEqual([network.dialled.length, client.state], [3, 'connected']);
});
