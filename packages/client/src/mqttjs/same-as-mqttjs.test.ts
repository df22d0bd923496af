/** What reaches the server when a program for MQTT.js reuses its objects or reconnects by hand. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Packet, PacketType } from '@godwit/protocol';
import { until } from '@godwit/testkit';
import { listenTcp } from '@godwit/transport/node';
import { accepting, publish, type Script, ScriptedServer } from '../testing/scripted-server.ts';
import { connect } from './connect.ts';
import type { IClientOptions, MqttClient } from './mqtt-client.ts';
import './node-platform.ts';
import { Fixture } from '@godwit/testkit/fixture';
import { Store } from './store.ts';

const obliging: Script = () => undefined;
const byHand = { clientId: 'valve', clean: false, reconnectPeriod: 0 };

/** A client and its server. `servers` has one entry for each connection. */
async function start(t: TestContext, options: IClientOptions, ...scripts: Script[]) {
  const fixture = new Fixture(t);
  const servers: ScriptedServer[] = [];
  const listener = fixture.own(
    await listenTcp({ host: '127.0.0.1', port: 0 }, stream => {
      const script = scripts[servers.length] ?? obliging;
      servers.push(new ScriptedServer(stream, options.protocolVersion ?? 4, script));
    }),
  );
  const url = `mqtt://127.0.0.1:${listener.port}`;
  const client = connect(url, options);
  fixture.defer(() => client.endAsync(true));
  return { client, servers, url };
}

function once(client: MqttClient, event: string): Promise<void> {
  return new Promise(resolve => client.once(event, () => resolve()));
}

function connack(reasonCode: number, sessionPresent: boolean = false): Script {
  return ({ type }) =>
    type === PacketType.connect
      ? [{ type: PacketType.connack, sessionPresent, reasonCode }]
      : undefined;
}

/** The topic or first filter of each call that the server got. */
function calls({ received }: ScriptedServer): string[] {
  return received.flatMap((packet: Packet) => {
    if (packet.type === PacketType.publish) return packet.topic;
    if (packet.type === PacketType.subscribe) return packet.subscriptions[0].filter;
    return packet.type === PacketType.unsubscribe ? packet.filters[0] : [];
  });
}

test('payload and properties are what they were at the call', async t => {
  const { client, servers } = await start(t, { protocolVersion: 5, outgoingStore: new Store() });
  const bytes = new Uint8Array(20_000);
  const properties = { correlationData: bytes.subarray(0, 1), userProperties: { at: ['0'] } };
  for (const qos of [0, 1, 2] as const) {
    bytes.fill(qos);
    properties.userProperties.at[0] = `${qos}`;
    client.publish('a', qos === 1 ? bytes.buffer : bytes, { qos, properties });
  }
  bytes.fill(9);
  await client.endAsync();
  const sent = servers[0]
    .got(PacketType.publish)
    .map(({ payload, properties }) =>
      [payload.at(-1), properties?.correlationData?.[0], properties?.userProperties?.[0][1]].join(
        '',
      ),
    );
  assert.deepEqual(sent, ['000', '111', '222']);
});

test('every legal value of a property is sent', async t => {
  const will = {
    topic: 'w',
    payload: '',
    properties: { willDelayInterval: 0xffff_ffff, messageExpiryInterval: 0 },
  };
  const properties = { requestProblemInformation: false };
  const { client, servers } = await start(t, { protocolVersion: 5, will, properties });
  const empty = {
    contentType: '',
    correlationData: new Uint8Array(),
    payloadFormatIndicator: false,
  };
  const userProperties = { '': '', unset: undefined as never };
  client.publish('a', '', { properties: { messageExpiryInterval: 0, ...empty, userProperties } });
  await once(client, 'connect');
  await client.publishAsync('b', '', {
    qos: '1' as never,
    properties: { messageExpiryInterval: 0xffff_ffff },
  });
  const [first, second] = servers[0].got(PacketType.publish);
  assert.deepEqual(
    { ...first.properties },
    { messageExpiryInterval: 0, ...empty, payloadFormatIndicator: 0, userProperties: [['', '']] },
  );
  assert.deepEqual([second.qos, second.properties?.messageExpiryInterval], [1, 0xffff_ffff]);
  const [hello] = servers[0].got(PacketType.connect);
  assert.equal(hello.properties?.requestProblemInformation, false);
  assert.deepEqual({ ...hello.will?.properties }, will.properties);
});

for (const [how, options] of Object.entries({
  'by default': {},
  'behind a full window': { inflightMax: 1 },
  'with a store': { outgoingStore: new Store() },
})) {
  test(`calls go out in their order, ${how}`, async t => {
    const { client, servers } = await start(t, options);
    const made: string[] = [];
    const makeCalls = (): void => {
      // More subscriptions in a row than may be unanswered at once.
      for (const kind of `110s2u0s1${'s'.repeat(150)}0`) {
        const name = `${made.length}`;
        made.push(name);
        if (kind === 's') client.subscribe(name);
        else if (kind === 'u') client.unsubscribe(name);
        else client.publish(name, '', { qos: Number(kind) as 0 | 1 | 2 });
      }
    };
    makeCalls();
    await once(client.once('connect', makeCalls), 'connect');
    makeCalls();
    await client.endAsync();
    await until(() => servers[0].isClosed);
    assert.deepEqual(calls(servers[0]), made);
  });
}

test('a removed message holds back no later call', async t => {
  const { client, servers } = await start(t, { inflightMax: 1 }, accepting());
  await once(client, 'connect');
  client.publish('sent', '', { qos: 1 }).publish('removed', '', { qos: 1 }).subscribe('later');
  client.removeOutgoingMessage(client.getLastMessageId());
  await until(() => calls(servers[0]).length === 2);
  assert.deepEqual(calls(servers[0]), ['sent', 'later']);
});

for (const [qos, inflightMax, expected] of [
  [1, undefined, 500],
  [2, undefined, 20],
  [1, 20, 20],
  [2, 300, 300],
] as const) {
  test(`over 3.1.1, ${expected} of QoS ${qos} are in flight with inflightMax ${inflightMax}`, async t => {
    const { client } = await start(t, { inflightMax }, accepting());
    await once(client, 'connect');
    for (let count = 0; count < 500; count += 1) client.publish('a', '', { qos });
    await until(() => 500 - client.queue.length >= expected);
    assert.equal(500 - client.queue.length, expected);
  });
}

for (const [how, interrupt] of Object.entries({
  'a broken connection': (client: MqttClient) => once(client.stream.destroy() && client, 'close'),
  'end(true)': (client: MqttClient) => client.endAsync(true),
})) {
  test(`QoS 2 exchanges go on after ${how}, a refusal and reconnect()`, async t => {
    const { client, servers } = await start(
      t,
      byHand,
      accepting(),
      connack(0x88),
      connack(0, true),
    );
    let messages = 0;
    client.on('message', () => (messages += 1));
    await once(client, 'connect');
    client.publish('out', '', { qos: 2 });
    servers[0].send(publish({ qos: 2, packetId: 7 }));
    await until(() => servers[0].got(PacketType.pubrec).length === 1);
    await interrupt(client);
    await once(client.reconnect(), 'close');
    await once(client.reconnect(), 'connect');
    servers[2].send(publish({ qos: 2, packetId: 7, dup: true }));
    await until(() => servers[2].got(PacketType.pubcomp).length === 1);
    await client.publishAsync('new', '', { qos: 2 });
    const sent = servers[2]
      .got(PacketType.publish)
      .map(each => `${each.topic} ${each.packetId} ${each.dup}`);
    assert.deepEqual([messages, sent], [1, ['out 1 true', 'new 2 false']]);
  });
}

test('after end(true), a stored QoS 2 message is sent once, with a new identifier', async t => {
  const outgoingStore = new Store({ clean: false });
  const { client, servers } = await start(
    t,
    { ...byHand, outgoingStore },
    accepting(),
    connack(0, true),
  );
  client.publish('out', '', { qos: 2 });
  await until(() => calls(servers[0]).length === 1);
  await client.endAsync(true);
  await client.reconnect({ outgoingStore }).publishAsync('new', '', { qos: 2 });
  const sent = servers[1].got(PacketType.publish).map(each => `${each.topic} ${each.packetId}`);
  assert.deepEqual(sent, ['out 2', 'new 3']);
});

test('with a persistent session, calls wait for reconnect()', async t => {
  const { client, servers } = await start(t, byHand, accepting(), connack(0, true));
  await once(client, 'connect');
  const before = client.publishAsync('before', '', { qos: 1 });
  servers[0].destroy();
  await once(client, 'close');
  const between = client.publishAsync('between', '', { qos: 1 });
  client.reconnect();
  await Promise.all([before, between]);
  assert.deepEqual(calls(servers[1]), ['before', 'between']);
});

test('with a clean session, awaited calls fail and the others wait for reconnect()', async t => {
  const { client, servers } = await start(t, { reconnectPeriod: 0 });
  await once(client, 'connect');
  servers[0].destroy();
  await once(client, 'close');
  client.publish('kept', '');
  for (const qos of [0, 1] as const) {
    await assert.rejects(client.publishAsync('failed', '', { qos }), {
      message: 'Connection closed',
    });
  }
  await client.reconnect().publishAsync('later', '', { qos: 1 });
  assert.deepEqual(calls(servers[1]), ['kept', 'later']);
});

test("reconnect() makes one connection, though the 'close' listener calls it too", async t => {
  const { client, servers } = await start(t, { reconnectPeriod: 0 });
  await once(client, 'connect');
  const again = (): unknown => client.reconnect();
  await once(client.on('close', again).reconnect(), 'connect');
  client.off('close', again);
  assert.equal(servers.length, 2);
});

test('the next attempt uses a token written into the passed options', async t => {
  const options = { clientId: 'a', username: 'ada', password: 'old', reconnectPeriod: 1 };
  const { client, servers, url } = await start(t, options);
  await once(client, 'connect');
  // A change that was made for another client does not apply.
  options.clientId = 'b';
  await connect(url, Object.assign(options, { manualConnect: true })).endAsync();
  client.on('reconnect', () => (options.password = 'new'));
  servers[0].destroy();
  await once(client, 'connect');
  const [{ clientId, password }] = servers[1].got(PacketType.connect);
  assert.deepEqual([clientId, new TextDecoder().decode(password)], ['a', 'new']);
});

test('a reason code of MQTT 5.0 in a 3.1.1 CONNACK is a refusal', async t => {
  const { client, servers } = await start(t, {}, () => []);
  const refused = client.subscribeAsync('a');
  await until(() => servers[0].received.length > 0);
  servers[0].sendBytes(Uint8Array.of(0x20, 2, 0, 0x87));
  await assert.rejects(refused, { code: 0x87, message: 'Connection refused: Not authorized' });
});

test('the callback of a refused message gets its packet', async t => {
  const { client } = await start(t, { protocolVersion: 5 }, packet =>
    packet.type === PacketType.publish
      ? [{ type: PacketType.puback, packetId: packet.packetId, reasonCode: 0x87 }]
      : undefined,
  );
  const seen = await new Promise(resolve =>
    client.publish('door', '', { qos: 1 }, (error, packet) =>
      resolve([error?.message, packet?.messageId]),
    ),
  );
  assert.deepEqual(seen, ['Publish error: Not authorized', 1]);
});
