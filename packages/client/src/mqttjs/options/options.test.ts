import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../connect.ts';
import { serverUrls, withUrl } from '../connection/server-urls.ts';
import type { IClientOptions } from '../mqtt-client.ts';
import { clientOptions } from './options.ts';
import '../node-platform.ts';

test('options have the same meaning under other names', () => {
  const mapped = clientOptions(
    {
      keepalive: 10,
      clean: false,
      protocolVersion: 5,
      connectTimeout: 5_000,
      queueQoSZero: false,
      protocolId: 'MQTT',
      will: {
        topic: 'gone',
        payload: 'x',
        qos: 1,
        properties: { willDelayInterval: 5, userProperties: { a: ['1', '2'] } },
      },
      properties: { sessionExpiryInterval: 60, topicAliasMaximum: 3 },
    },
    'me',
  );
  assert.equal(mapped.clientId, 'me');
  assert.equal(mapped.keepAliveMs, 10_000);
  assert.deepEqual(mapped.session, { cleanStart: false, expiryMs: 60_000 });
  assert.equal(mapped.connectTimeoutMs, 5_000);
  assert.equal(mapped.queue?.qos0Offline, 'reject');
  assert.equal(mapped.topicAliases?.inboundMaximum, 3);
  assert.equal(mapped.will?.delayMs, 5_000);
  assert.deepEqual(mapped.will?.userProperties, [
    ['a', '1'],
    ['a', '2'],
  ]);
  const { protocolVersion, session } = clientOptions({}, 'me');
  assert.equal(protocolVersion, 4);
  assert.equal(session?.cleanStart, true);
});

test('before MQTT 5.0 its properties have no effect', () => {
  const properties = { sessionExpiryInterval: 60, receiveMaximum: 5, maximumPacketSize: 1_000 };
  const will = { topic: 'gone', payload: 'x', properties: { willDelayInterval: 5 } };
  const mapped = clientOptions({ properties, will }, 'me');
  assert.deepEqual(mapped.session, { cleanStart: true });
  assert.equal(mapped.receiveMaximum, undefined);
  assert.equal(mapped.maximumPacketSize, 1_000);
  assert.equal(mapped.will?.delayMs, undefined);
});

test('what cannot be done is refused by name', () => {
  for (const [name, value] of [
    ['authPacket', {}],
    ['messageIdProvider', {}],
  ] as const) {
    const properties = { authenticationMethod: 'token' };
    assert.throws(() => connect('mqtt://127.0.0.1:1', { [name]: value, properties }), {
      name: 'TypeError',
      message: new RegExp(name),
    });
  }

  const wsOptions = { followRedirects: true };
  assert.throws(() => connect('ws://127.0.0.1:1', { wsOptions }), /wsOptions\.followRedirects/);
  assert.throws(() => connect('https://127.0.0.1'), /not of the form mqtt/);
  assert.throws(() => connect('127.0.0.1:1883'), /not of the form mqtt/);
  assert.throws(() => connect('mqtt://127.0.0.1', { clean: false }), /clientId/);
});

test('servers, by URL or by parts', () => {
  const hrefs = (options: IClientOptions, url?: string): string[] =>
    serverUrls(withUrl(options, url)).map(({ href }) => href);
  assert.deepEqual(hrefs({}, 'tcp://a:1'), ['mqtt://a:1']);
  assert.deepEqual(hrefs({}, 'tls://a'), ['mqtts://a']);
  assert.deepEqual(hrefs({}), ['mqtt://localhost']);
  assert.deepEqual(hrefs({ host: '::1', port: 7, cert: 'c', key: 'k' }), ['mqtts://[::1]:7']);
  assert.deepEqual(hrefs({ protocol: 'ws', hostname: 'a', port: 80, path: '/mqtt' }), [
    'ws://a/mqtt',
  ]);
  const servers = [
    { host: 'a', port: 1 },
    { host: 'b', port: 2, protocol: 'ssl' as const },
  ];
  assert.deepEqual(hrefs({ servers }), ['mqtt://a:1', 'mqtts://b:2']);
});

test('options go before what the URL says', () => {
  const href = (url: string, options: IClientOptions): string =>
    serverUrls(withUrl(options, url))[0].href;
  assert.equal(href('mqtts://io.example', { port: 8883 }), 'mqtts://io.example:8883');
  assert.equal(href('mqtt://a:1', { host: 'b', port: 2 }), 'mqtt://b:2');
  assert.equal(href('ws://a/mqtt?key=1', { port: '9001' }), 'ws://a:9001/mqtt?key=1');
  assert.equal(href('wss://a/mqtt', { path: '/other' }), 'wss://a/other');
  assert.equal(href('mqtt://[::1]:7', { cert: 'c', key: 'k' }), 'mqtts://[::1]:7');
});

test('other spellings of a URL', () => {
  for (const [given, expected] of [
    [' MQTT://a:1/ ', 'mqtt://a:1'],
    ['mqtt://:7', 'mqtt://localhost:7'],
    ['http://a:1', 'mqtt://a:1'],
    ['mqtt+ssl://a', 'mqtts://a'],
    ['mqtt+unix:///run/a.sock', 'unix:/run/a.sock'],
  ]) {
    assert.equal(serverUrls(withUrl({}, given))[0].href, expected);
  }
});
