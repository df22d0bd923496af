/** The four pages of one installation, as printed, on machines with the package and a real systemd. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { eventually } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { Program, run } from '@godwit/testkit/program';
import { BootedMachine } from '../../support/platforms/booted-machine.ts';
import { manualBlock, quoted, skipWithoutRoot } from '../../support/platforms/host.ts';
import { buildPackage } from './debian-packages.ts';

const [setup, fleet, sites, alerts] = [
  'start/setup.md',
  'guides/fleet.md',
  'guides/connect-a-site.md',
  'guides/alerts.md',
];
const fixture = new Fixture({ after });
const toCentre = '-h centre.example --cafile /etc/godwit/ca.pem';
const asAda = '-u ada -P secret -q 1';
const patienceMs = 120_000;
/** The network namespaces of the centre and of the site, by the process that holds each. */
const networks: string[] = [];
let centre: BootedMachine;
let gateway: BootedMachine;
/** The files that the reader keeps, by name. */
const kept: Record<string, string> = {};

/** Types commands in the home folder of a user who may use sudo. */
function type(machine: BootedMachine, commands: string, input = 'secret\n'): Promise<string> {
  const passwordOf = (device: string): string =>
    new RegExp(`^${device}.*,(.+)`, 'im').exec(kept['devices-passwords.csv'])![1];
  const script = commands.replace(/(\w+)_PASSWORD/g, (_, device) => passwordOf(device));
  const user = 'setpriv --reuid nobody --regid nogroup --clear-groups';
  return machine.run(`cd; ${user} sh -ec ${quoted(script)}`, input);
}

const follow = (machine: BootedMachine, page: string, text: string): Promise<string> =>
  type(machine, manualBlock(page, text));
const save = (machine: BootedMachine, name: string, text = kept[name]): Promise<string> =>
  type(machine, `cat > ${name}`, text);
const shows = (machine: BootedMachine, command: string, expected: RegExp): Promise<void> =>
  eventually(async () => match(await type(machine, command), expected), patienceMs);
const inNetwork = (at: number, script: string): Promise<string> =>
  run('nsenter', ['--target', networks[at], '--net', 'sh', '-ec', script]);
const command = (text: string): Promise<string> =>
  type(centre, `godwit pub ${toCentre} ${asAda} -t site7/command/valve -m ${text}`);
const nextCommand = (): Promise<string> => follow(gateway, sites, 'VALVE_PASSWORD');
const report = (state: string): Promise<string> =>
  type(gateway, `godwit pub ${asAda} -r -t site/door -m ${state}`);
const centreHas = (state: RegExp): Promise<void> =>
  shows(centre, `mosquitto_sub ${toCentre} -p 8883 ${asAda} -t site7/site/door -C 1`, state);

async function layLine(): Promise<void> {
  while (networks.length < 2) {
    const holder = new Program('unshare', ['--net', 'sh', '-c', 'echo made; exec cat'], {
      lifeMs: 0,
    });
    fixture.defer(() => holder.kill('SIGKILL'));
    await holder.says(/made/);
    networks.push(`${holder.process.pid}`);
  }
  await inNetwork(0, `ip link add line type veth peer name line netns ${networks[1]}`);
  for (const at of [0, 1])
    await inNetwork(
      at,
      `ip address add 192.0.2.${9 + at}/24 dev line; ip link set line up; ip link set lo up`,
    );
}

async function boot(at: number, reach: string): Promise<BootedMachine> {
  const options = { name: reach, files: fixture.folder, network: `/proc/${networks[at]}/ns/net` };
  const machine = fixture.own(await BootedMachine.boot(options));
  await machine.run('echo 192.0.2.9 centre.example >> /etc/hosts');
  await machine.run(manualBlock('start/install.md', 'apt install'));
  await follow(machine, setup, `--reach ${reach}`);
  await save(machine, 'devices.csv', manualBlock(fleet, 'name,password'));
  await save(machine, 'devices.toml', manualBlock(fleet, '[[ruleSets]]'));
  return machine;
}

async function connectSite(): Promise<void> {
  await follow(gateway, fleet, 'METER_PASSWORD');
  for (const name of ['site7.password', 'centre-ca.pem']) await save(gateway, name);
  await follow(gateway, sites, 'sudo install');
  await gateway.run('cat >> /etc/godwit/godwit.toml', manualBlock(sites, '[remotes.centre]'));
  await follow(gateway, sites, 'ctl reload');
  await shows(gateway, 'godwit ctl flows', /flowing.*flowing/s);
}

async function build(): Promise<void> {
  for (const text of ['ctl login', '--dry-run']) await follow(gateway, fleet, text);
  match(await follow(gateway, fleet, 'ctl apply'), /warning: rule sets do not bind ada /);
  kept['devices-passwords.csv'] = await type(gateway, 'cat devices-passwords.csv');
  for (const text of ['trustedUsers', 'add-user']) await follow(centre, sites, text);
  for (const name of ['site7.password', 'centre-ca.pem'])
    kept[name] = await type(centre, `cat ${name}`);
  await connectSite();
  equal(await follow(centre, sites, '-m close'), 'site7/site/meter-1 {"value":21.5}\n');
  equal(await nextCommand(), 'close\n');
  const asSite = `${toCentre} -u site7 -P ${kept['site7.password'].trim()} -i site7/test -q 1`;
  await type(centre, `godwit pub ${asSite} -t site7/test -m 1`);
  await rejects(
    type(centre, `godwit pub ${asSite} -t site8/command/valve -m open`),
    /not authorized/i,
  );
  for (const text of ['issue-certificate', 'revoke-certificate'])
    await follow(gateway, fleet, text);
}

async function sendAlerts(): Promise<void> {
  const recipes = Object.entries({
    hot: 'boiler',
    moved: 'room',
    gates: 'gate',
    silent: 'meter-1',
  });
  await save(
    centre,
    'alerts.toml',
    recipes.map(([name]) => manualBlock(alerts, `"${name}"`)).join('\n'),
  );
  const expected = recipes.flatMap(([, device]) =>
    manualBlock(alerts, `site7/site/${device} `).split('\n'),
  );
  const watching = type(centre, `${manualBlock(alerts, 'ctl apply')} -C ${expected.length}`);
  await Promise.race([watching, shows(centre, 'godwit ctl subscriptions', /calm/)]);
  for (const [, device] of recipes) await follow(gateway, alerts, `-t site/${device} `);
  deepEqual((await watching).match(/^(alerts|calm)\/.*/gm)!.sort(), expected.sort());
}

async function cutLine(): Promise<void> {
  // Where the kernel can end the connections, the test need not wait for their keep alive.
  await inNetwork(1, 'ip route add unreachable 192.0.2.9; ss -K dst 192.0.2.9');
  await inNetwork(0, 'ss -K dst 192.0.2.10');
  await Promise.all([report('closed'), command('open')]);
  const [ask, shown] = manualBlock(sites, 'ctl alarms').split('\n');
  await shows(centre, ask.slice(2), new RegExp(shown.replaceAll('…', '')));
  await inNetwork(1, 'ip route delete unreachable 192.0.2.9');
  equal(await nextCommand(), 'open\n');
  await centreHas(/closed/);
  await shows(centre, ask.slice(2), /^(?!.*is offline)/s);
  await follow(centre, sites, 'store backup');
}

async function replaceGateway(): Promise<void> {
  await type(centre, `godwit pub ${toCentre} ${asAda} -r -t site7/command/mode -m eco`);
  await shows(gateway, 'godwit ctl retained', /command\/mode/);
  await gateway.stop('SIGKILL');
  await command('half');
  gateway = await boot(1, 'lan');
  await save(gateway, 'devices-passwords.csv');
  await follow(gateway, sites, 'import-users');
  await connectSite();
  // The old gateway may have died before it acknowledged its last command.
  await eventually(async () => equal(await nextCommand(), 'half\n'), patienceMs);
  await shows(gateway, 'godwit ctl retained', /command\/mode/);
  const sessions = (await type(centre, 'godwit ctl clients --find site7')).match(/^\S+-\S+/gm);
  deepEqual(sessions!.sort(), ['site7/gateway-down', 'site7/gateway-up']);
}

async function restoreCentre(): Promise<void> {
  await report('open');
  await centreHas(/open/);
  await follow(centre, sites, 'store restore');
  await type(centre, 'godwit ctl login --user ada; godwit ctl flows continue');
  await centreHas(/open/);
  await shows(gateway, 'godwit ctl alarms', /flow "up" has lost/);
}

suite('a centre and a site', { skip: skipWithoutRoot() }, () => {
  before(async () => {
    buildPackage(fixture.folder);
    await layLine();
    [centre, gateway] = await Promise.all([boot(0, 'internet'), boot(1, 'lan')]);
  });

  test('readings go up and commands go down, and the site has only its own topics', build);
  test('each recipe for an alert prints what its page shows', sendAlerts);
  test('a cut line raises an alarm, and loses nothing', cutLine);
  test('a new gateway gets the waiting and the retained command', replaceGateway);
  test('a restored centre replaces the state that the old gateway had sent', restoreCentre);
});
