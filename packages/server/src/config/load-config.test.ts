import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join, sep } from 'node:path';
import { after, suite, test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { type Config, defaultConfig } from './config.ts';
import { ConfigError } from './config-error.ts';
import type { ConfigSources } from './config-sources.ts';
import { loadConfig } from './load-config.ts';
import { readConfig } from './schema.ts';

suite('loadConfig', () => {
  const { folder } = new Fixture({ after });
  const file = join(folder, 'godwit.toml');

  async function load(text: string, others: ConfigSources = {}): Promise<Config> {
    await writeFile(file, text);
    return loadConfig({ file, ...others });
  }

  test('a mosquitto.conf is recognised, and a broken TOML file is not taken for one', async () => {
    match((await faults(load('# mine\r\n  listener 1883\r\n')))[0], /godwit migrate mosquitto/);
    match((await faults(load('[[listeners]]\nport 1883')))[0], /not TOML: /);
  });

  /** The lines of the error, with the file's folder left out. */
  async function faults(loading: Promise<Config>): Promise<string[]> {
    const error = await loading.then(
      () => undefined,
      (reason: unknown) => reason,
    );
    if (!(error instanceof ConfigError)) throw error ?? new Error('the configuration was taken');
    return error.message.replaceAll(folder + sep, '').split('\n');
  }

  test('is the defaults when nothing is given, with and without the schema', async () => {
    deepEqual(await loadConfig({}), defaultConfig);
    deepEqual(await load(''), defaultConfig);
    deepEqual(readConfig({}).config, defaultConfig);
  });

  test('takes each source before the one that it overrides', async () => {
    const text = '[limits]\nreceiveMaximum = 1\ninflightMax = 1\ntopicLevelsMax = 1\n';
    const { limits, listeners, log, features, delivery } = await load(
      `${text}[[listeners]]\nport = 1\n`,
      {
        environment: {
          GODWIT__LIMITS__INFLIGHT_MAX: '2',
          GODWIT__LIMITS__MAXIMUM_QOS: '1',
          GODWIT__LIMITS__TOPIC_LEVELS_MAX: '2',
          GODWIT__FEATURES__RETAIN: 'false',
          GODWIT__LISTENERS__0__HOST: '::1',
          GODWIT__LISTENERS__1__PORT: '7',
          GODWIT_SERVICE_PORT: 'not ours',
        },
        set: [
          'limits.topicLevelsMax=1_000',
          'log.format=json',
          'listeners.0.port=2',
          'delivery.sharedStrategy=sticky-topic',
          'delivery.checkPayloadFormat=true',
        ],
        firstListener: { port: 3 },
      },
    );
    equal(limits.receiveMaximum, 1);
    equal(limits.inflightMax, 2);
    equal(limits.maximumQoS, 1);
    equal(limits.topicLevelsMax, 1000);
    equal(log.format, 'json');
    equal(features.retain, false);
    equal(features.sharedSubscriptions, true);
    deepEqual(delivery, {
      sharedStrategy: 'sticky-topic',
      queueFullPolicy: 'drop-newest',
      publishRatePolicy: 'delay',
      checkPayloadFormat: true,
    });
    deepEqual(
      listeners.map(({ host, port }) => [host, port]),
      [
        ['::1', 3],
        ['127.0.0.1', 7],
      ],
    );
  });

  test('takes bans and a rate policy, and says which ban is none', async () => {
    const bans = '[[bans]]\nkind = "address"\nvalue = "10.0.0.0/8"\nseconds = 60\n';
    const config = await load(`${bans}[delivery]\npublishRatePolicy = "refuse"\n`);
    deepEqual(config.bans, [{ kind: 'address', value: '10.0.0.0/8', seconds: 60 }]);
    equal(config.delivery.publishRatePolicy, 'refuse');
    const wrong = bans.replace('/8', '/99');
    deepEqual(await faults(load(wrong)), [
      'godwit.toml:3: bans.0.value is "10.0.0.0/99"; expected an address or a network as 10.0.0.0/8',
    ]);
    deepEqual(await faults(load(`${bans}[limits]\nbansMax = 0\n`)), [
      'godwit.toml:1: bans is a list of 1; limits.bansMax allows 0',
    ]);
  });

  test('never tells a secret, also where it is wrong', async () => {
    const text = '[[admin.tokens]]\nname = "a"\nscopes = ["read"]\nsha256 = "s3cret"\n';
    const found = await faults(load(text, { set: ['admin.tokens.0.sha256=s3cret'] }));
    const place = '--set admin.tokens.0.sha256=(hidden)';
    deepEqual(found, [
      `${place}: admin.tokens.0.sha256 is (hidden); expected a text of 1 to 64 characters`,
    ]);
  });

  test('lists every fault with its place, what was found and what was expected', async () => {
    const text = [
      'colour = "red"',
      '[limits]',
      'receiveMaximum = 0',
      'queueMesagesMax = 5',
      '[[listeners]]',
      'port = "x"',
      '[[listeners]]',
      'type = "mqtt/tls"',
      '[log]',
      'level = 3',
    ].join('\n');
    const found = await faults(
      load(text, {
        environment: { GODWIT__LOG__LEVL: 'debug', GODWIT__LIMITS__INFLIGHT_MAX: 'many' },
        set: [
          'limits.inflight=3',
          'log',
          'log.format=xml',
          'listeners.5.port=1',
          'limits=1',
          'features.retain=no',
        ],
      }),
    );
    deepEqual(
      found.toSorted(),
      [
        '--set limits.inflight=3: there is no limits.inflight; did you mean inflightMax?',
        '--set features.retain=no: features.retain is "no"; expected true or false',
        '--set limits=1: limits is a table or a list; set its keys one by one',
        '--set listeners.5.port=1: listeners has no item 5; expected at most 2',
        '--set log.format=xml: log.format is "xml"; expected "pretty" or "json"',
        '--set log: expected path.to.key=value',
        'GODWIT__LIMITS__INFLIGHT_MAX: limits.inflightMax is "many"; expected an integer from 1 to 65,535',
        'GODWIT__LOG__LEVL: matches no configuration key; did you mean GODWIT__LOG__LEVEL?',
        'godwit.toml:10: log.level is 3; expected "debug" or "info" or "warn" or "error" or "silent"',
        'godwit.toml:1: there is no colour; expected listeners, bans, auth, authenticators, acl, attributes, log, delivery, storage, threads, cluster, remotes, flows, streams, queues, admin, sys, telemetry, shutdown, features, limits, clientLimits, topics, presence, sparkplug, schemas',
        'godwit.toml:3: limits.receiveMaximum is 0; expected an integer from 1 to 65,535',
        'godwit.toml:4: there is no limits.queueMesagesMax; did you mean queueMessagesMax?',
        'godwit.toml:6: listeners.0.port is "x"; expected an integer from 0 to 65,535',
        'godwit.toml:8: listeners.1.type is "mqtt/tls"; expected "mqtt" or "mqtts" or "ws" or "wss" or "unix"',
      ].toSorted(),
    );
  });

  test('gives a listener the port of its type', async () => {
    const text = '[[listeners]]\n[[listeners]]\ntype = "ws"\norigins = ["*"]\n';
    const { listeners } = await load(`${text}[[listeners]]\ntype = "unix"\npath = "a"\n`);
    deepEqual(
      listeners.map(({ type, port }) => [type, port]),
      [
        ['mqtt', 1883],
        ['ws', 8080],
        ['unix', 0],
      ],
    );
  });

  test('says which keys of a listener do not go together', async () => {
    const text = [
      '[[listeners]]',
      'cert = "a.crt"',
      '[[listeners]]',
      'type = "wss"',
      'path = "mqtt"',
      'requireClientCert = true',
      '[[listeners]]',
      'type = "unix"',
      'port = 1',
      'proxyProtocol = ["10.0.0.0/8", "everybody"]',
    ].join('\n');
    deepEqual(await faults(load(text)), [
      'godwit.toml:2: listeners.0.cert is not for type "mqtt"; expected "mqtts" or "wss"',
      'godwit.toml:3: listeners.1 of type "wss" lacks cert; expected a PEM file',
      'godwit.toml:3: listeners.1 of type "wss" lacks key; expected a PEM file',
      'godwit.toml:5: listeners.1.path is "mqtt"; expected /…',
      'godwit.toml:6: listeners.1.requireClientCert needs ca, a PEM file',
      'godwit.toml:9: listeners.2.port is not for type "unix"; expected "mqtt" or "mqtts" or "ws" or "wss"',
      'godwit.toml:7: listeners.2 of type "unix" lacks path; expected the file of a socket',
      'godwit.toml:10: listeners.2.proxyProtocol.1 is "everybody"; expected a network as 10.0.0.0/8',
    ]);
  });

  test('says of tables and lists what was found instead', async () => {
    deepEqual(await faults(load('listeners = []\nlimits = 3\nlog = []')), [
      'godwit.toml:1: listeners is a list of 0; expected a list of 1 to 64 tables',
      'godwit.toml:3: log is a list of 0; expected a table',
      'godwit.toml:2: limits is 3; expected a table',
    ]);
  });

  test('points at what is not TOML', async () => {
    const [fault] = await faults(load('[log]\nlevel = \n'));
    equal(fault.replace(/ TOML: .*/, ' TOML'), 'godwit.toml:2:9: not TOML');
  });

  test('names the section of a key that stands in another one', async () => {
    for (const key of ['syncIntervalMs', 'limits.syncIntervalMs'])
      await rejects(loadConfig({ set: [`${key}=0`] }), /that key belongs under \[storage\]/);
  });

  test('says when there is no such file', async () => {
    await rejects(loadConfig({ file: join(folder, 'none.toml') }), /none\.toml: there is no such/);
  });
});
