import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Packet, PacketType, ReasonCode } from '@godwit/protocol';
import { SeededRandom } from '@godwit/testkit';
import { ErrorCode, type MqttError } from '../errors.ts';
import { persistent, ReceivingClient } from '../testing/receiving-client.ts';
import { accepting, type Meeting, meet, outcome, publish } from '../testing/scripted-server.ts';
import { RequestError, ResponseError } from './request-error.ts';
import { Requester, type RequesterOptions } from './requester.ts';
import { declareResponder, respond } from './responder.ts';

const utf8 = new TextEncoder();

function requesterOf({ client, clock }: Meeting, options: RequesterOptions = {}): Requester {
  return new Requester(client, { clock, random: new SeededRandom(1), ...options });
}

function answer(request: Packet, text: string, at = 0, userProperties: [string, string][] = []) {
  assert.ok(request.type === PacketType.publish);
  const { responseTopic, correlationData } = request.properties!;
  return publish({
    topic: responseTopic!,
    payload: utf8.encode(text),
    qos: 1,
    packetId: at + 1,
    properties: { correlationData, userProperties },
  });
}

test('answers find their requests, over one subscription', async t => {
  const meeting = await meet(t);
  const { server, clock } = meeting;
  const requester = requesterOf(meeting);
  const both = [requester.request('sum', '1+1'), requester.request('sum', '2+2', { qos: 2 })];
  await clock.settle();
  const requests = server.got(PacketType.publish);
  const subscribes = server.got(PacketType.subscribe);
  assert.equal(subscribes.length, 1);
  assert.match(subscribes[0].subscriptions[0].filter, /^response\/[0-9a-f]{32}$/);
  assert.deepEqual(
    requests.map(({ qos }) => qos),
    [1, 2],
  );
  assert.equal(requests[0].properties?.messageExpiryInterval, 30);
  server.send(
    answer(requests[1], '4', 1),
    answer(requests[0], '2', 0),
    answer(requests[0], '3', 2),
  );
  await clock.settle();
  assert.deepEqual(
    (await Promise.all(both)).map(message => message.text()),
    ['2', '4'],
  );
  assert.equal(requester.late, 1);
  assert.equal(server.got(PacketType.puback).length, 3);
});

test('a request ends: in time, aborted, refused, unheard, failed or one too many', async t => {
  const meeting = await meet(t);
  const { server, clock } = meeting;
  const requester = requesterOf(meeting, { outstandingMax: 2 });
  const late = outcome(requester.request('t', '', { timeoutMs: 1_000 }));
  const controller = new AbortController();
  const aborted = outcome(requester.request('t', '', { signal: controller.signal }));
  await assert.rejects(requester.request('t', ''), { code: ErrorCode.queueFull });
  await clock.settle();
  controller.abort();
  await clock.advance(1_000);
  assert.equal(((await late) as MqttError).code, ErrorCode.timeout);
  assert.equal(((await aborted) as MqttError).code, ErrorCode.aborted);
  server.send(answer(server.got(PacketType.publish)[0], 'too late'));
  await clock.settle();
  assert.equal(requester.late, 1);

  const failing = outcome(requester.request('t', ''));
  await clock.settle();
  const [, , request] = server.got(PacketType.publish);
  server.send(answer(request, 'no such thing', 4, [['response-status', 'error']]));
  await clock.settle();
  const failed = await failing;
  assert.ok(failed instanceof RequestError);
  assert.equal(failed.message, 'no such thing');
  assert.equal(failed.code, ErrorCode.requestFailed);

  const { noMatchingSubscribers } = ReasonCode;
  server.script = packet =>
    packet.type === PacketType.publish
      ? [{ type: PacketType.puback, packetId: packet.packetId, reasonCode: noMatchingSubscribers }]
      : undefined;
  const unheard = outcome(requester.request('t', ''));
  await clock.settle();
  assert.equal(((await unheard) as MqttError).code, ErrorCode.noResponder);
  await assert.rejects(requester.request('t', '', { responseTopic: 'mine' }), TypeError);
  await assert.rejects(requester.request('+', ''), RangeError);
});

test('the server may say where answers are to come', async t => {
  const options = { requestResponseInformation: true };
  const meeting = await meet(t, options, accepting({ responseInformation: 'r/7/' }));
  const { client, server, clock } = meeting;
  const requester = requesterOf(meeting);
  assert.equal(server.got(PacketType.connect)[0].properties?.requestResponseInformation, true);
  const waiting = outcome(requester.request('t', ''));
  await clock.settle();
  assert.match(server.got(PacketType.subscribe)[0].subscriptions[0].filter, /^r\/7\/[0-9a-f]{32}$/);
  const closed = client.close();
  await clock.settle();
  await closed;
  assert.equal(((await waiting) as MqttError).code, ErrorCode.closed);
});

test('3.x knows no requests', async t => {
  const requester = requesterOf(await meet(t, { protocolVersion: 4 }));
  await assert.rejects(requester.request('t', ''), { code: ErrorCode.notSupported });
});

test('respond() answers with what the function returns, or an error', async t => {
  const { client, server, clock } = await meet(t);
  const errors: unknown[] = [];
  const responding = respond(
    client,
    'sum/#',
    request => {
      if (request.text() === 'bad') throw new ResponseError('not a sum');
      if (request.text() === 'bug') throw new Error('a secret');
      return `${request.text()}!`;
    },
    { qos: 1, concurrency: 1, onError: error => errors.push((error as Error).message) },
  );
  await clock.settle();
  const responder = await responding;
  const correlationData = Uint8Array.of(1);
  for (const [at, text] of ['ok', 'bad', 'bug'].entries()) {
    server.send(
      publish({
        topic: 'sum/x',
        payload: utf8.encode(text),
        qos: 1,
        packetId: at + 1,
        properties: { responseTopic: 'back', correlationData, messageExpiryInterval: 9 },
      }),
    );
  }
  server.send(publish({ topic: 'sum/x' }));
  await clock.settle();
  const answers = server.got(PacketType.publish);
  assert.deepEqual(
    answers.map(({ payload }) => new TextDecoder().decode(payload)),
    ['ok!', 'not a sum', 'the responder failed'],
  );
  assert.deepEqual(answers[0].properties, { correlationData, messageExpiryInterval: 9 });
  assert.deepEqual(answers[1].properties?.userProperties, [['response-status', 'error']]);
  assert.deepEqual([responder.answered, responder.failed, responder.ignored], [1, 2, 1]);
  assert.deepEqual(errors, ['not a sum', 'a secret']);
  assert.equal(server.got(PacketType.puback).length, 3);
  const left = responder[Symbol.asyncDispose]();
  await clock.settle();
  await left;
  assert.equal(await responder.closed, undefined);
});

test('a closed requester rejects open and later requests, and unsubscribes', async t => {
  const client = new ReceivingClient(t);
  const requester = new Requester(client.mqtt);
  const open = assert.rejects(requester.request('sum', ''), /the requester was closed/);
  await client.clock.settle();
  await client.settled(requester.close());
  await open;
  await assert.rejects(client.settled(requester.request('sum', '')), { code: 'closed' });
  assert.equal(client.last.got(PacketType.unsubscribe).length, 1);
});

for (const [holdsMessage, qos, repeats] of [
  [false, 1, 0],
  [true, 1, 1],
  [true, 2, 0],
] as const) {
  test(`a reconnect repeats ${repeats} requests with QoS ${qos} whose response has QoS ${holdsMessage ? 0 : 1}`, async t => {
    const client = new ReceivingClient(t, persistent);
    await client.read('job', { ack: 'manual' });
    if (holdsMessage) await client.send('job');
    const response = new Requester(client.mqtt).request('sum', '', { qos });
    await client.clock.settle();
    const [request] = client.last.got(PacketType.publish);
    await client.drop();
    await client.clock.advance(1000);
    assert.equal(client.last.got(PacketType.publish).length, repeats);
    client.last.send(answer(request, '2', 5));
    assert.equal((await client.settled(response)).text(), '2');
  });
}

for (const [result, response, warnings] of [
  [new ResponseError('no such sum'), 'no such sum', 0],
  [new Error('secret'), 'the responder failed', 1],
  [7, 'the response could not be sent', 1],
] as const) {
  test(`a declared responder answers "${response}" twice, with ${warnings} warnings`, async t => {
    const sum = () => (result instanceof Error ? Promise.reject(result) : (result as never));
    const client = new ReceivingClient(t, {
      subscriptions: [declareResponder('sum', sum, { qos: 1 })],
    });
    for (const _ of [1, 2]) await client.send('sum', { properties: { responseTopic: 'back' } });
    const sent = client.last.got(PacketType.publish).map(one => `${Buffer.from(one.payload)}`);
    assert.deepEqual(
      [sent, client.answers, client.warnings.length],
      [[response, response], [1, 2], warnings],
    );
  });
}

test("a + in the response topic follows each request, and no tenant answers another's", async t => {
  const meeting = await meet(t);
  const { server, clock } = meeting;
  const requester = requesterOf(meeting, { responseTopic: 't/+/response' });
  const asked = requester.request('t/a/lamp', '');
  await clock.settle();
  const [request] = server.got(PacketType.publish);
  assert.equal(server.got(PacketType.subscribe)[0].subscriptions[0].filter, 't/+/response');
  assert.equal(request.properties?.responseTopic, 't/a/response');
  const properties = { ...request.properties, responseTopic: 't/b/response' };
  server.send(answer({ ...request, properties }, 'forged'), answer(request, 'true', 1));
  await clock.settle();
  assert.deepEqual([(await asked).text(), requester.late], ['true', 1]);
});

for (const responsePrefix of ['t/+/re', 't/+/re/']) {
  for (const isDeclared of [false, true]) {
    test(`a ${isDeclared ? 'declared' : 'plain'} responder answers only below ${responsePrefix}`, async t => {
      let runs = 0;
      const [run, init] = [() => String(++runs), { qos: 1, responsePrefix } as const];
      const subscriptions = isDeclared ? [declareResponder('t/+/ask', run, init)] : [];
      const { client, server, clock } = await meet(t, { subscriptions });
      const warnings: unknown[] = [];
      client.on('warning', warning => void warnings.push(warning));
      const responder = isDeclared ? null : respond(client, 't/+/ask', run, init);
      await clock.settle();
      const topics = [
        't/a/re/1',
        't/a/re',
        't/b/re/1',
        't/ab/re/1',
        't/a/red',
        't/a',
        'x/t/a/re/1',
      ];
      for (const [at, responseTopic] of topics.entries())
        server.send(
          publish({ topic: 't/a/ask', qos: 1, packetId: at + 1, properties: { responseTopic } }),
        );
      await clock.settle();
      assert.deepEqual(
        server.got(PacketType.publish).map(one => one.topic),
        topics.slice(0, 2),
      );
      assert.deepEqual([runs, warnings.length, server.got(PacketType.puback).length], [2, 1, 7]);
      if (responder) assert.equal((await responder).ignored, 5);
    });
  }
}

test('a responsePrefix is no filter', async t => {
  const { client } = await meet(t);
  for (const responsePrefix of ['', 'response/#', 'a+/', '+a/', [] as never]) {
    assert.throws(() => declareResponder('t', () => '', { responsePrefix }), /responsePrefix is/);
    await assert.rejects(
      respond(client, 't', () => '', { responsePrefix }),
      /responsePrefix is/,
    );
  }
});

for (const when of ['at first', 'after a lost session'])
  test(`a request is not sent while its response topic is suspended ${when}`, async t => {
    let isSuspended = when === 'at first';
    const world = new ReceivingClient(t);
    world.script = packet => {
      if (packet.type !== PacketType.subscribe || !isSuspended) return undefined;
      const properties = { userProperties: [['godwit-suspended', '0'] as const] };
      return [{ type: PacketType.suback, packetId: packet.packetId, reasonCodes: [1], properties }];
    };
    const requester = new Requester(world.mqtt, { clock: world.clock });
    const ask = async (): Promise<unknown> => {
      const asked = requester.request('gate', 'open').then(one => one.text());
      const result = outcome(asked);
      await world.clock.advance(100);
      const request = world.last.got(PacketType.publish).at(-1);
      if (request !== undefined) world.last.send(answer(request, 'done'));
      return world.settled(result);
    };
    if (!isSuspended) {
      assert.equal(await ask(), 'done');
      isSuspended = true;
      world.last.destroy();
      await world.clock.advance(10_000);
    }
    for (const _ of [1, 2]) {
      const { code, reasonCode } = (await ask()) as MqttError;
      assert.deepEqual([code, reasonCode], ['subscribe-refused', ReasonCode.notAuthorized]);
    }
    assert.deepEqual(world.last.got(PacketType.publish), []);
    isSuspended = false;
    assert.equal(await ask(), 'done');
  });
