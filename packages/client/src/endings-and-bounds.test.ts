/** How a client ends, and what it does at a bound. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePacket, PacketType } from '@godwit/protocol';
import { z } from 'zod';
import { json } from './codec/codec.ts';
import { createClient } from './connect.ts';
import type { PublishError } from './errors.ts';
import { compress } from './middleware/compress.ts';
import { otel } from './middleware/otel.ts';
import type { Transport } from './network/transport.ts';
import { Requester } from './request/requester.ts';
import { scramSha256 } from './scram.ts';
import { topic as typedTopic } from './topic/typed-topic.ts';
import './explain.ts';
import { tableStore } from './store/table-store.ts';
import { answering, ScriptedNetwork, welcoming } from './testing/scripted-network.ts';
import { accepting, meet, outcome, publish, stage } from './testing/scripted-server.ts';

const session = { cleanStart: false, expiryMs: 600_000 };

test('a second close ends a drain that waits for a silent server', async t => {
  const { client, server, clock } = await meet(t, {}, accepting());
  const sent = outcome(client.publish('a', 'x', { qos: 1 }));
  void client.close({ drain: true });
  await clock.advance(10_000);
  assert.equal(client.state, 'connected');
  void client.close();
  await clock.settle();
  assert.equal(client.state, 'closed');
  assert.equal(server.got(PacketType.disconnect).length, 1);
  assert.equal(((await sent) as PublishError).delivered, 'maybe');
});

for (const timeoutMs of [undefined, 60_000]) {
  test(`a drain ends when the server is gone, with timeoutMs ${timeoutMs}`, async t => {
    const network = new ScriptedNetwork();
    network.script = answering();
    const client = network.client(t);
    void outcome(client.publish('a', 'x', { qos: 1 }));
    await network.clock.settle();
    void client.close({ drain: true, timeoutMs });
    network.missing.add('a');
    await network.drop();
    await network.clock.advance((timeoutMs ?? 5_000) - 1);
    assert.equal(client.state, 'waiting');
    await network.clock.advance(1);
    assert.equal(client.state, 'closed');
  });
}

for (const qos of [1, 2] as const) {
  for (const hasStore of [false, true]) {
    test(`only the message that closes the connection fails: QoS ${qos}, store ${hasStore}`, async t => {
      const network = new ScriptedNetwork();
      // The server answers nothing of a chunk that contains the message.
      network.script = packet => {
        if (packet.type !== PacketType.publish) return welcoming({ sessionPresent: true })(packet);
        const server = network.last;
        const type = qos === 1 ? PacketType.puback : PacketType.pubrec;
        network.clock.defer(() => {
          if (server.got(PacketType.publish).every(({ topic }) => topic !== 'poison'))
            server.send({ type, packetId: packet.packetId, reasonCode: 0 });
          else if (hasStore) server.send({ type: PacketType.disconnect, reasonCode: 0x99 });
          else server.destroy();
        });
        return [];
      };
      const table = { open: async () => [], write: async () => {}, close: async () => {} };
      const client = network.client(t, {
        session: { ...session, store: hasStore ? tableStore(table) : undefined },
      });
      const results: string[] = [];
      for (const topic of ['a', 'b', 'poison', 'c'])
        client.publish(topic, '', { qos }).then(
          () => results.push(topic),
          error => results.push(error.message),
        );
      await network.clock.advance(120_000);
      assert.match(
        results.join(),
        /^a,b,the server refused .*poison closed the connection 8 times,c$/,
      );
    });
  }

  test(`an abandoned QoS ${qos} message comes again and holds up no other`, async t => {
    const network = new ScriptedNetwork();
    network.script = welcoming({ sessionPresent: true });
    const client = network.client(t, { session });
    const subscribing = client.subscribe('#', { qos });
    await network.clock.settle();
    const handled: string[] = [];
    void (await subscribing).each(
      ({ topic }) => {
        if (handled.push(topic) === 1) throw new Error('busy');
      },
      { onError: () => 'abandon' },
    );
    const acknowledged = (): number[] =>
      network.last
        .got(qos === 1 ? PacketType.puback : PacketType.pubrec)
        .map(each => each.packetId);
    const first = publish({ topic: 'first', qos, packetId: 1 });
    network.last.send(first, publish({ topic: 'second', qos, packetId: 2 }));
    await network.clock.settle();
    assert.deepEqual(acknowledged(), [2]);
    await network.drop();
    await network.clock.advance(1_000);
    network.last.send({ ...first, dup: true });
    await network.clock.settle();
    assert.deepEqual([handled, acknowledged()], [['first', 'second', 'first'], [1]]);
  });
}

test("whenFull 'pause' loses no message and keeps the connection usable", async t => {
  const { client, server, clock } = await meet(t, { keepAliveMs: 1_000 });
  const subscribing = client.subscribe('a/b', { whenFull: 'pause', qos0MessagesMax: 2 });
  await clock.settle();
  let isRead = false;
  client.on('unhandled', () => {
    isRead = true;
  });
  server.send(publish(), publish(), publish());
  await clock.settle();
  server.send(publish(), publish({ topic: 'other' }));
  await clock.advance(10_000);
  assert.deepEqual([isRead, client.state], [false, 'connected']);
  assert.ok(server.got(PacketType.pingreq).length >= 9);
  let handled = 0;
  void (await subscribing).each(async () => {
    await client.publish('out', '', { qos: 1 });
    handled += 1;
  });
  await clock.settle();
  assert.deepEqual([isRead, handled], [true, 4]);
});

test('a drain ends although reading was paused and the server has stopped reading', async t => {
  const { server, clock, options } = stage();
  let isDeaf = false;
  const transport: Transport = async (url, attempt) => {
    const stream = await options.transport(url, attempt);
    const write = stream.write.bind(stream);
    t.mock.method(
      stream,
      'write',
      (bytes: Uint8Array, done?: () => void) => isDeaf || write(bytes, done),
    );
    return stream;
  };
  const client = createClient('memory://server', { ...options, transport, keepAliveMs: 1_000 });
  void client.subscribe('a/b', { whenFull: 'pause', qos0MessagesMax: 1 });
  await clock.settle();
  server.send(publish(), publish());
  await clock.settle();
  isDeaf = true;
  const sent = outcome(client.publish('out', ''));
  void client.close({ drain: true });
  await clock.advance(10_000);
  assert.equal(client.state, 'closed');
  assert.equal(((await sent) as PublishError).code, 'keep-alive-timeout');
});

for (const chunkBytes of [999, 65_536, 1_000_000]) {
  test(`3.1.1: an oversized message is skipped, in chunks of ${chunkBytes}`, async t => {
    const { client, server, clock } = await meet(t, { protocolVersion: 4, maximumPacketSize: 100 });
    const seen: string[] = [];
    client.on('oversized', ({ topic, bytes }) => seen.push(`${topic} ${bytes}`));
    client.on('unhandled', ({ payload }) => seen.push(`${payload.length}`));
    const bytes = Buffer.concat(
      [92, 300_000, 91].map(
        (size, at) =>
          encodePacket(publish({ payload: new Uint8Array(size), qos: 1, packetId: at + 1 }), 4)!,
      ),
    );
    for (let at = 0; at < bytes.length; at += chunkBytes) {
      server.sendBytes(bytes.subarray(at, at + chunkBytes));
      await clock.settle();
    }
    assert.deepEqual(seen, ['a/b 101', 'a/b 300011', '91']);
    assert.equal(server.got(PacketType.puback).length, 3);
  });
}

test('large and small payloads arrive whole and in order', async t => {
  const { client, server, clock } = await meet(t);
  const payloads = [1, 16_384, 70_000, 9_000, 16_383, 20_000].map((size, at) =>
    new Uint8Array(size).fill(at),
  );
  for (const payload of payloads) void client.publish('t', payload);
  await clock.settle();
  assert.deepEqual(
    server.got(PacketType.publish).map(({ payload }) => payload),
    payloads,
  );
});

test('the error names the option for a server that speaks only 3.1.1', async t => {
  for (const answers of [true, false]) {
    const { client, server, clock } = await meet(t, {}, () => []);
    if (answers) server.sendBytes(Uint8Array.of(0x20, 2, 0, 1));
    server.end();
    await clock.settle();
    assert.match((await client.closed)!.message, /set protocolVersion: 4/);
  }
});

test('an unknown option or event gets one warning with a suggestion', async t => {
  const warn = t.mock.method(process, 'emitWarning', () => {});
  for (let round = 0; round < 2; round += 1) {
    const { client } = await meet(t, {
      username: 'a',
      keepalive: 1,
      session: { expiry: 1 },
    } as object);
    client.on('connect' as 'up', () => {});
    void outcome(client.publish('t', '', { QoS: 1 } as object));
  }
  assert.deepEqual(
    warn.mock.calls.map(call => String(call.arguments[0]).split('unknown ')[1]),
    [
      "client option 'username'; did you mean 'credentials.username'?",
      "client option 'keepalive'; did you mean 'keepAliveMs'?",
      "client option 'session.expiry'; did you mean 'session.expiryMs'?",
      "event 'connect'; did you mean 'up'?",
      "publish option 'QoS'; did you mean 'qos'?",
    ],
  );
});

test('every other call that takes options warns of unknown ones', async t => {
  const warn = t.mock.method(process, 'emitWarning', () => {});
  const { client, clock } = await meet(t);
  const subscribing = client.subscribe('a');
  await clock.settle();
  void outcome((await subscribing).unsubscribe({ timeout: 1 } as object));
  void outcome(client.reauthenticate({ singal: 1 } as object));
  client.on('up', () => {}, { onse: true } as object);
  void new Requester(client, { timeout: 1 } as object);
  compress({ threshold: 1 } as object);
  otel({ trace: 1 } as object);
  scramSha256('a', 'b', { iterations: 1 } as object);
  assert.deepEqual(
    warn.mock.calls.map(call => String(call.arguments[0]).split('unknown ')[1]),
    [
      "call option 'timeout'; did you mean 'timeoutMs'?",
      "call option 'singal'; did you mean 'signal'?",
      "listener option 'onse'; did you mean 'once'?",
      "Requester option 'timeout'; did you mean 'timeoutMs'?",
      "compress option 'threshold'; did you mean 'thresholdBytes'?",
      "otel option 'trace'; did you mean 'tracer'?",
      "SCRAM option 'iterations'; did you mean 'iterationsMax'?",
    ],
  );
});

test('correlation data that is given as text is sent as UTF-8', async t => {
  const { client, server, clock } = await meet(t);
  void client.publish('a', '', { correlationData: 'é' } as object);
  await clock.settle();
  const [{ properties }] = server.got(PacketType.publish);
  assert.deepEqual(properties?.correlationData, Uint8Array.of(0xc3, 0xa9));
});

test('a message with a schema keeps its place', async t => {
  const { client, server, clock } = await meet(t);
  void typedTopic('first', { codec: json(), schema: z.number() }).publish(client, {}, 1);
  void client.publish('second', '');
  await clock.settle();
  assert.deepEqual(
    server.got(PacketType.publish).map(({ topic }) => topic),
    ['first', 'second'],
  );
});

test('a server may exceed the default Receive Maximum', async t => {
  const { client, server, clock } = await meet(t);
  const subscribing = client.subscribe('#', { qos: 1 });
  await clock.settle();
  server.send(...Array.from({ length: 1_500 }, (_, at) => publish({ qos: 1, packetId: at + 1 })));
  await clock.settle();
  void (await subscribing).each(() => {});
  await clock.settle();
  assert.equal(server.got(PacketType.puback).length, 1_500);
});
