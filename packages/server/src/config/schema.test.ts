import { deepEqual, notEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { readConfig } from './schema.ts';

const listener = (keys: object) => ({ listeners: [keys] });
const claims = (value: unknown) => ({
  authenticators: [{ type: 'jwt', requiredClaims: { a: value } }],
});

/** Each configuration, and the paths of its issues. */
const cases: [object, string][] = [
  [listener({ port: 0, host: 'h'.repeat(253) }), ''],
  [listener({ port: 65_535, host: 'h' }), ''],
  [listener({ port: -1, host: '' }), 'listeners.0.host listeners.0.port'],
  [listener({ port: 65_536, host: 'h'.repeat(254) }), 'listeners.0.host listeners.0.port'],
  [
    listener({ port: 1.5, type: 'MQTT', ipv6Only: 1 }),
    'listeners.0.type listeners.0.port listeners.0.ipv6Only',
  ],
  [listener({ port: '1883', constructor: 1 }), 'listeners.0.port listeners.0.constructor?'],
  [{ listeners: [] }, 'listeners'],
  [{ listeners: Array(64).fill({}) }, ''],
  [{ listeners: Array(65).fill({}) }, 'listeners'],
  [{ listeners: {}, log: [] }, 'listeners log'],
  [{ log: new Date(0), limits: null }, 'log limits'],
  [{ flows: [{ from: 'a' }] }, 'flows.0.name flows.0.to'],
  [{ threads: { doors: 'auto' } }, ''],
  [{ threads: { doors: 'many' } }, 'threads.doors'],
  [claims(['x']), ''],
  [claims(['x', '']), 'authenticators.0.requiredClaims.a'],
  [{ sys: { alarmWebhook: 'https://host/x' } }, ''],
  [{ sys: { alarmWebhook: 'ftp://host/x' } }, 'sys.alarmWebhook'],
  [{ sys: { alarmWebhook: 'https://' } }, 'sys.alarmWebhook'],
];

for (const [given, expected] of cases) {
  test(`${JSON.stringify(given).slice(0, 70)} has the issues [${expected}]`, () => {
    const { config, issues } = readConfig(given);
    const paths = issues.map(one => one.path.join('.') + (one.isUnknownKey ? '?' : ''));
    deepEqual([paths.join(' '), config === undefined], [expected, expected !== '']);
  });
}

test('defaults are filled in at each depth, and no two results share one', () => {
  const [one, other] = [readConfig({}).config!, readConfig({}).config!];
  deepEqual([one.listeners[0].host, one.listeners[0].port], ['127.0.0.1', 1883]);
  notEqual(one.bans, other.bans);
});
