/** The programs of "Connect a device" run as printed, against a broker from `godwit setup`. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, readFileSync, symlinkSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { after, before, suite, test } from 'node:test';
import { eventually, until } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { debianFiles, mavenClassPath, pythonWith } from '../../support/install.ts';
import { manualBlock } from '../../support/platforms/host.ts';
import { godwit, launcher, Site } from '../../support/site.ts';
import { goProgram } from './go-program.ts';

const root = join(import.meta.dirname, '../../..');
const page = readFileSync(join(root, 'docs/start/connect-a-device.md'), 'utf8');
const programs = new Map(
  page.matchAll(/^## (\w+).*?```\w+\n(.*?)```/gms).map(([, language, code]) => [language, code]),
);
const host = '127.0.0.1';
const site = new Site({ after });
const urls = { tls: '', plain: '', admin: '' };

/** Each function saves a program in the fixture's folder, and returns the command that runs it. */
const builds: Record<string, (code: string, fixture: Fixture) => string[]> = {
  Python: (code, fixture) => [...pythonWith('paho-mqtt==2.1.0'), fixture.write('device.py', code)],
  JavaScript(code, fixture) {
    symlinkSync(join(root, 'node_modules'), fixture.path('node_modules'));
    return [process.execPath, fixture.write('device.mjs', code)];
  },
  Go: (code, fixture) => goProgram('device', fixture.folder, fixture.write('main.go', code)),
  Java(code, fixture) {
    const jars = mavenClassPath(/`(com\.hivemq:.*?)`/.exec(page)![1]);
    return ['java', '-XX:TieredStopAtLevel=1', '-cp', jars, fixture.write('Device.java', code)];
  },
  C(code, fixture) {
    // The library itself comes with mosquitto-clients.
    const library = [`-I${debianFiles('libmosquitto-dev')}/usr/include`, '-l:libmosquitto.so.1'];
    const files = [fixture.write('device.c', code), '-o', fixture.path('device')];
    execFileSync('gcc', ['-Wall', '-Werror', ...files, ...library]);
    return ['stdbuf', '-oL', './device'];
  },
  ESP32(code, fixture) {
    // Only a board has these two modules.
    fixture.write('wifi.py', 'class radio:\n  connected = False\n  def connect(ssid, key): pass');
    fixture.write('socketpool.py', 'import socket\ndef SocketPool(radio): return socket');
    return [
      ...pythonWith('adafruit-circuitpython-minimqtt==8.1.0'),
      fixture.write('code.py', code),
    ];
  },
};

/** Types commands of the manual for the device `name`, and answers each prompt for a password. */
function type(commands: string, name: string): Promise<string> {
  const script = commands
    .replaceAll('sensor-7', name)
    .replace('broker.example -p 8883', `${host} -p ${new URL(urls.tls).port}`)
    .replace('/etc/godwit', site.folder)
    .replace(/^godwit ctl .*/gm, `$& --url ${urls.admin}`)
    .replace(/^godwit/gm, 'echo secret | "$0" "$1"');
  const env = { HOME: site.folder, XDG_CONFIG_HOME: undefined, XDG_STATE_HOME: undefined };
  return site.spawn('sh', ['-ec', script, process.execPath, launcher], { env }).finish();
}

/** Forwards `port` to the broker. @returns a function that breaks the open connections */
async function openLine(fixture: Fixture, port: number, url: string): Promise<() => void> {
  const sockets: Socket[] = [];
  const relay = createServer(device => {
    const broker = connect(Number(new URL(url).port), host);
    device.on('error', () => broker.destroy()).pipe(broker);
    broker.on('error', () => device.destroy()).pipe(device);
    sockets.push(device, broker);
  });
  const interrupt = (): void => {
    for (const socket of sockets.splice(0)) if (!socket.destroyed) socket.resetAndDestroy();
  };
  await once(fixture.own(relay, () => relay.close()).listen(port, host), 'listening');
  fixture.defer(interrupt);
  return interrupt;
}

const [login, addUser] = manualBlock('start/connect-a-device.md', 'add-user').split('\n');
const sendCommand = manualBlock('start/connect-a-device.md', 'godwit pub');

before(async () => {
  const flags = `--reach local --user ada --tls own --port ${await freePort()} --plain ${await freePort()} --no-service --no-mosquitto`;
  await godwit(['setup', ...flags.split(' '), '--dir', site.folder], 'secret\n');
  const server = await site.startWith(site.path('godwit.toml'));
  Object.assign(urls, { tls: server.urls[0], plain: server.urls[1], admin: server.adminUrl });
  await type(login, '');
});

test('every program has a test, and the page on access rules adds the same user', () => {
  deepEqual([...programs.keys()], Object.keys(builds));
  equal(manualBlock('guides/authorization.md', 'add-user'), addUser);
});

async function tryProgram(fixture: Fixture, language: string, hasTls: boolean): Promise<void> {
  const [name, port] = [`${language}-${hasTls ? 'tls' : 'plain'}`, await freePort()];
  const filled = programs
    .get(language)!
    .replace('broker.example', host)
    .replace('8883', `${port}`)
    .replaceAll('sensor-7', name);
  const code = hasTls ? filled : filled.replace(/.* TLS\n/g, '').replace('mqtts:', 'mqtt:');
  const [command, ...args] = builds[language](code, fixture);
  if (hasTls) cpSync(site.path('ca.pem'), fixture.path('ca.pem'));
  await type(addUser, name);
  const [topic, seen] = [`devices/${name}/status`, [] as string[]];
  const watcher = await site.connectTo(urls.plain, { username: 'ada', password: 'secret' }, seen);
  await watcher.subscribeAsync(topic);
  const start = () => fixture.spawn(command, args, { cwd: fixture.folder });
  const device = start();
  const becomes = async (state: string): Promise<void> => {
    await eventually(() => ok(seen.includes(`${topic} ${state}`), device.output));
    seen.splice(0, seen.indexOf(`${topic} ${state}`) + 1);
  };

  await device.says(/cannot connect: (?!None)\S/);
  const interrupt = await openLine(fixture, port, hasTls ? urls.tls : urls.plain);
  await becomes('online');
  if (language === 'Python' || language === 'JavaScript') {
    const shown = (text: string) => new RegExp(manualBlock('start/connect-a-device.md', text));
    await device.says(shown('connect: '));
    await type(sendCommand, name);
    await device.says(shown('command: '));
  }
  interrupt();
  await becomes('offline');
  await becomes('online');
  await device.stop();
  await becomes('offline');
  await watcher.publishAsync(`devices/${name}/command`, Buffer.of(0xff, 0xfe), { qos: 1 });
  await type(sendCommand, name);
  await start().says(/command: (b')?open/);
  await becomes('online');
  await watcher.subscribeAsync(`devices/${name}/+`);
  await until(() => seen.includes(`${topic} online`));
}

suite('a device reconnects, and has a will and a session', { concurrency: true }, () => {
  for (const language of Object.keys(builds)) {
    test(`${language} with TLS`, t => tryProgram(new Fixture(t), language, true));
    if (process.env.LONG_TRIALS)
      test(`${language} without TLS`, t => tryProgram(new Fixture(t), language, false));
  }
});
