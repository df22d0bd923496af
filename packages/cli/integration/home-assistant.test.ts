/** Migrates a typical Home Assistant setup from Mosquitto and checks its traffic. */

import { deepEqual, match } from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { loadConfig } from '@godwit/server';
import { type Outcome, Program } from '@godwit/testkit/program';
import { godwit, lacks, portOf, ServerSite } from './harness.ts';

/** As Debian's package has it, which includes what people add. */
const debian = (folder: string): string => `pid_file /run/mosquitto/mosquitto.pid
persistence true
persistence_location /var/lib/mosquitto/
log_dest file /var/log/mosquitto/mosquitto.log
include_dir ${folder}/conf.d
`;
const own = (folder: string): string => `# Home Assistant, Zigbee2MQTT, ESPHome
listener 1883
allow_anonymous false
password_file ${folder}/passwd

listener 9001
protocol websockets
`;

suite('a house', { skip: lacks('mosquitto_passwd'), timeout: 900_000 }, () => {
  const shared = new ServerSite({ after });
  const { folder } = shared;
  let port = '';
  const as = (user: string, password: string): string[] => [
    ...['-p', port, '-V', '311', '-u', user, '-P', password],
  ];
  const pub = (...args: string[]): Promise<Outcome> => new Program('mosquitto_pub', args).outcome;

  before(async () => {
    await mkdir(join(folder, 'conf.d'));
    await writeFile(join(folder, 'mosquitto.conf'), debian(folder));
    await writeFile(join(folder, 'conf.d/house.conf'), own(folder));
    const passwords = join(folder, 'passwd');
    await new Program('mosquitto_passwd', ['-c', '-b', passwords, 'homeassistant', 'a']).outcome;
    await new Program('mosquitto_passwd', ['-b', passwords, 'zigbee2mqtt', 'b']).outcome;
  });

  test('its configuration is taken over', async () => {
    const config = join(folder, 'godwit.toml');
    const from = ['--conf', join(folder, 'mosquitto.conf'), '--data-dir', join(folder, 'data')];
    const migrated = await godwit('migrate', 'mosquitto', ...from, '--config', config).outcome;
    match(migrated.stdout, /godwit\.toml: 1 settings without equivalent, see its end\n$/);
    match(await readFile(config, 'utf8'), /\n# mosquitto\.conf, line 4: log_dest file .*\n$/);
    const loaded = await loadConfig({ file: config, environment: {} });
    deepEqual(
      loaded.listeners.map(({ type, port }) => [type, port]),
      [
        ['mqtt', 1883],
        ['ws', 9001],
      ],
    );
    const listeners = loaded.listeners.map(listener => ({ ...listener, port: 0 }));
    port = portOf(await shared.serveConfig({ ...loaded, listeners }));
  });

  test('devices are found whenever Home Assistant comes', async () => {
    const bridge = as('zigbee2mqtt', 'b');
    const discovery = 'homeassistant/light/0x00158d/light/config';
    const announced = await pub(...bridge, '-r', '-q', '1', '-t', discovery, '-m', '{"name":"x"}');
    deepEqual([announced.code, announced.stderr], [0, '']);
    await pub(...bridge, '-r', '-t', 'zigbee2mqtt/bridge/state', '-m', '{"state":"online"}');
    const topics = ['-t', 'homeassistant/#', '-t', 'zigbee2mqtt/#'];
    const home = [...as('homeassistant', 'a'), ...topics, '-C', '2', '-W', '120', '-F', '%r %t %p'];
    const { stdout } = await new Program('mosquitto_sub', home).outcome;
    deepEqual(stdout.trim().split('\n').sort(), [
      `1 ${discovery} {"name":"x"}`,
      '1 zigbee2mqtt/bridge/state {"state":"online"}',
    ]);
  });

  test('a stranger stays outside', async () => {
    const stranger = await pub(...as('zigbee2mqtt', 'a'), '-t', 'zigbee2mqtt/lamp/set', '-m', 'ON');
    match(stranger.stderr, /not authori[sz]ed|bad user name/i);
  });
});
