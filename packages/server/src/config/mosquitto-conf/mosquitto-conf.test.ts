import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { parse } from 'smol-toml';
import { readConfig } from '../schema.ts';
import { type MappedConf, mapMosquittoConf, type SecurityFiles } from './mosquitto-conf.ts';
import { parseMosquittoConf } from './parse-conf.ts';
import { confLines } from './read-conf.ts';

const map = (text: string, files: SecurityFiles = {}): Promise<MappedConf> =>
  mapMosquittoConf(confLines('a.conf', text), '/data', files);

async function mapped(...lines: readonly string[]): Promise<{ [key: string]: unknown }> {
  const { toml } = await map(lines.join('\n'));
  const value = parse(toml);
  assert.deepEqual(readConfig(value).issues, []);
  return structuredClone(value);
}

suite('mapMosquittoConf', () => {
  test('an empty file gives the defaults of Mosquitto', async () => {
    assert.deepEqual(await mapped('', '# nothing'), {
      listeners: [{ type: 'mqtt', host: 'localhost', port: 1883 }],
      auth: { allowAnonymous: 'loopback' },
      acl: { store: 'users', missingRight: 'refuse', unrestrictedAnonymous: true },
      storage: { dataDir: '/data' },
      sys: { intervalSeconds: 10 },
      delivery: { sharedStrategy: 'round-robin' },
    });
  });

  test('presence is on only where no anonymous client could read it', async () => {
    const lines = [
      '',
      'allow_anonymous true',
      'allow_anonymous true\nacl_file /a',
      'retain_available false',
    ];
    assert.deepEqual(
      await Array.fromAsync(lines, async line => 'presence' in (await mapped('listener 1', line))),
      [true, false, true, false],
    );
  });

  test('persistence false leaves out the data directory, or else is listed', async () => {
    const lines = confLines('a.conf', 'persistence false');
    assert.doesNotMatch(
      (await mapMosquittoConf(lines, '/data', {}, '/', true)).toml,
      /stor|persistence/,
    );
    assert.deepEqual((await mapMosquittoConf(lines, '/data', {})).unmapped, lines);
  });

  test('memory_limit sets no budget, and a comment names the key for one', async () => {
    assert.equal((await mapped('memory_limit 50000000')).limits, undefined);
    assert.match((await map('memory_limit 50000000')).toml, /^#.* limits\.memoryBudgetBytes /m);
  });

  test('the password and ACL plugins of Mosquitto 2.1 are taken for their files', async () => {
    const listeners = ['listener 1 127.0.0.1', 'listener 2 127.0.0.1'];
    const plugins = (load: (kind: string) => string): string[] =>
      ['password', 'acl'].flatMap(kind => [
        `${load(kind)} /usr/lib/mosquitto_${kind}_file.so`,
        `plugin_opt_${kind}_file /${kind}`,
      ]);
    const files = ['password_file /password', 'acl_file /acl'];
    const forAll = await mapped(...files, ...listeners);
    assert.deepEqual(forAll.acl, { mosquittoFile: '/acl', store: 'users', missingRight: 'refuse' });
    assert.deepEqual(forAll.authenticators, [
      { type: 'password', file: '/password' },
      { type: 'store' },
    ]);
    const each = 'per_listener_settings true';
    assert.deepEqual(await mapped(...plugins(() => 'plugin'), ...listeners), forAll);
    assert.deepEqual(await mapped(each, ...listeners, ...plugins(() => 'global_plugin')), forAll);
    const forLast = await mapped(each, ...listeners, ...files);
    const uses = ['plugin_use password', 'plugin_use acl'];
    assert.deepEqual(await mapped(each, ...listeners, ...plugins(() => 'plugin')), forLast);
    assert.deepEqual(
      await mapped(...plugins(kind => `plugin_load ${kind}`), ...listeners, ...uses),
      forLast,
    );
    for (const unsafe of [
      [plugins(() => 'plugin')[0]],
      [...plugins(() => 'plugin'), 'acl_file /other'],
    ]) {
      const lines = confLines('m.conf', [...unsafe, ...listeners].join('\n'));
      assert.equal((await mapMosquittoConf(lines, '/data', {})).closed?.length, 2);
    }
  });

  test('listeners with what belongs to them', async () => {
    const { listeners } = await mapped(
      'port 1884',
      'bind_address 127.0.0.1',
      'listener 8883 # devices',
      'socket_domain ipv4',
      'certfile /etc/"broker".crt',
      'keyfile /etc/broker.key',
      'cafile /etc/ca.crt',
      'require_certificate true',
      'tls_version tlsv1.3',
      'ciphers ALL',
      'listener 9001 ::1',
      'protocol websockets',
      'listener 0 /run/mosquitto.sock',
    );
    assert.deepEqual(listeners, [
      { type: 'mqtt', host: '127.0.0.1', port: 1884 },
      {
        type: 'mqtts',
        host: '0.0.0.0',
        port: 8883,
        cert: '/etc/"broker".crt',
        key: '/etc/broker.key',
        ca: '/etc/ca.crt',
        requireClientCert: true,
        minVersion: 'TLSv1.3',
        ciphers: 'ALL',
      },
      { type: 'ws', host: '::1', port: 9001, path: '*', origins: ['*'] },
      { type: 'unix', path: '/run/mosquitto.sock' },
    ]);
  });

  test('bounds, within ours; 0 is no bound there', async () => {
    const { limits, features } = await mapped(
      'max_inflight_messages 0',
      'max_queued_messages 5',
      'max_packet_size 10',
      'persistent_client_expiration 2m',
      'max_keepalive 100',
      'retain_available false',
      'listener 1883',
      'max_topic_alias 5',
      'listener 1884',
      'max_topic_alias 7',
    );
    assert.deepEqual(features, { retain: false });
    assert.deepEqual(limits, {
      inflightMax: 65_535,
      queueMessagesMax: 5,
      packetBytesMax: 64,
      sessionExpiryMaxSeconds: 5_184_000,
      keepAliveMaxSeconds: 100,
      topicAliasMaximum: 7,
    });
  });

  test('the last allow_anonymous counts, and the default with a listener is false', async () => {
    const both = ['listener 1', 'allow_anonymous true', 'listener 2'];
    assert.deepEqual((await mapped(...both, 'allow_anonymous 0')).auth, {
      allowAnonymous: 'never',
    });
    assert.deepEqual((await mapped('allow_anonymous false', ...both)).auth, {
      allowAnonymous: 'always',
    });
    assert.deepEqual((await mapped('listener 1')).auth, {
      allowAnonymous: 'never',
    });
  });

  test('given files replace those that the configuration names', async () => {
    const { toml } = await map('password_file /x\nacl_file /y\nlistener 1', {
      passwordFile: '/p"',
      aclFile: '/a',
    });
    assert.match(toml, /file = "\/p\\""\n/);
    assert.match(toml, /mosquittoFile = "\/a"\n/);
    assert.match((await map('', { passwordFile: '/p' })).toml, /allowAnonymous = "never"/);
  });

  test('settings of Mosquitto 2.1, connection limits and $SYS', async () => {
    const { listeners, limits, sys } = await mapped(
      'sys_interval 20',
      'global_max_connections 9',
      'listener 1 ::',
      'accept_protocol_versions 4, 5',
      'listener_auto_id_prefix x-',
      'max_connections 7',
      'listener 1 0.0.0.0',
      'max_connections -1',
    );
    assert.deepEqual(listeners, [
      {
        type: 'mqtt',
        host: '::',
        port: 1,
        ipv6Only: true,
        connectionsMax: 7,
        protocolVersions: [4, 5],
        assignedClientIdPrefix: 'x-',
      },
      { type: 'mqtt', host: '0.0.0.0', port: 1 },
    ]);
    assert.deepEqual([limits, sys], [{ connectionsMax: 9 }, { intervalSeconds: 20 }]);
  });

  for (const setting of [
    'psk_hint plant',
    'mount_point tenant/+',
    'plugin /usr/lib/mosquitto_dynamic_security.so',
    'bind_interface nowhere0',
    'require_certificate true',
    'certfile /only',
    'allow_anonymous False',
    'protocol http_api',
    'enable_proxy_protocol 2',
    'acl_file /a\nacl_file /b',
  ]) {
    test(`${JSON.stringify(setting)} closes its listener and no other`, async () => {
      const lines = ['per_listener_settings true', 'listener 1', setting, 'listener 2 ::1'];
      assert.deepEqual((await mapped(...lines)).listeners, [
        { type: 'mqtt', host: '::1', port: 2 },
      ]);
      const { closed, unmapped } = await map(lines.join('\n'));
      assert.match(String(closed), /^listener 1 stays closed: a\.conf, line [34]: /);
      assert.ok(unmapped.some(({ line }) => line === 3));
    });
  }

  test('with every listener closed, the configuration does not start', async () => {
    for (const text of ['pasword_file /p', 'plugin x.so', 'acl_file /a\nper_listener_settings 1']) {
      const value = parse((await map(`${text}\nlistener 1\nallow_anonymous true`)).toml);
      assert.deepEqual(value.listeners, []);
      assert.equal(readConfig(value).config, undefined);
    }
  });

  test('a setting without equivalent becomes a comment, without secrets', async () => {
    const { toml, unmapped } = await map(
      'persistence true\nlog_type \u0007\nmax_packet_size big\npassword hush',
    );
    assert.deepEqual(
      unmapped.map(({ line }) => line),
      [2, 3, 4],
    );
    assert.ok(parse(toml));
    assert.match(toml, /# a\.conf, line 4: password \(hidden\)\n/);
  });

  test('a bridge keeps its own settings only', () => {
    const text = 'connection up\naddress a\nlistener 1\nacl_file /a\ntopic # out';
    const [bridge] = parseMosquittoConf(confLines('a.conf', text)).bridges;
    assert.deepEqual(
      bridge.settings.map(({ value }) => value),
      ['up', 'a', '# out'],
    );
  });
});
