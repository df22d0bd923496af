/**
 * The processor time for a lone message, with the configuration that `godwit setup` writes. Sixty
 * devices send 200 messages a second in all to one persistent session. The servers start once and
 * take turns.
 *
 *     npm run bench -- installed-house [--rounds 7] [--baseline FOLDER] [--quick]
 */
import { execFileSync } from 'node:child_process';
import type { Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { processUsage } from '@godwit/bench';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { connectAsync, type IClientPublishOptions, type MqttClient } from 'mqtt';
import { startBroker } from '../../suite/study.ts';
import { startBareServer } from '../../support/bare-server.ts';
import { type RunningBroker, running } from '../../support/broker-process.ts';
import { brokers } from '../../support/brokers.ts';
import { user } from '../../support/feature-settings.ts';
import { commandIn, installedCommand } from '../../support/installed.ts';
import { loadCore, pinThisProcess } from '../../support/pinning.ts';
import { median, shortNumber } from '../../support/report.ts';
import { saveTable } from '../../support/results.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '7' },
    baseline: { type: 'string' },
    quick: { type: 'boolean', default: false },
  },
});
const [rounds, roundCount, warmUpCount] = values.quick
  ? [1, 20, 20]
  : [Number(values.rounds), 200, 15_000];
const [deviceCount, pauseMs] = [60, 5];
const payload = Buffer.from(`${'{"temperature":21.5,"note":"'.padEnd(198, 'x')}"}`);
const kinds: Readonly<Record<string, IClientPublishOptions>> = {
  'QoS 0': { qos: 0 },
  'QoS 0, retained': { qos: 0, retain: true },
  'QoS 1, synced': { qos: 1 },
};

/** A server with its connected devices. */
interface House {
  readonly pid: number;
  /** Publishes from the next device. Resolves when the message is acknowledged and delivered. */
  send(kind: IClientPublishOptions): Promise<unknown>;
}

async function startGodwit(program: string): Promise<RunningBroker> {
  const site = stack.use(new Fixture());
  const port = await freePort();
  const flags = `--reach local --user ${user.name} --tls none --port ${port} --no-service --no-mosquitto`;
  execFileSync(process.execPath, [program, 'setup', ...flags.split(' ')], {
    cwd: site.folder,
    input: `${user.password}\n`,
  });
  const settings = ['--set', `admin.port=${await freePort()}`, '--set', 'log.level=error'];
  const args = [program, 'serve', '-c', site.path('godwit.toml'), ...settings];
  return stopping(await running(process.execPath, args, port));
}

async function connect(port: number, clientId: string, clean: boolean): Promise<MqttClient> {
  const login = { clientId, username: user.name, password: user.password };
  const client = await connectAsync(`mqtt://127.0.0.1:${port}`, { ...login, clean, keepalive: 0 });
  (client.stream as Socket).setNoDelay();
  return stack.adopt(client, one => one.endAsync(true));
}

/** @param hasHub false for a server that only answers each sender */
async function houseOn({ pid, port }: RunningBroker, hasHub = true): Promise<House> {
  const devices: MqttClient[] = [];
  while (devices.length < deviceCount)
    devices.push(await connect(port, `device-${devices.length}`, true));
  const hub = hasHub ? await connect(port, 'hub', false) : null;
  await hub?.subscribeAsync('house/#', { qos: 1 });
  let at = 0;
  return {
    pid,
    send(kind) {
      at = (at + 1) % deviceCount;
      const sent = devices[at].publishAsync(`house/${at}/state`, payload, kind);
      if (hub === null && kind.qos === 1) return sent;
      return Promise.all([sent, new Promise(done => (hub ?? devices[at]).once('message', done))]);
    },
  };
}

/** Runs one round. @returns the microseconds of processor time for a message, in all threads */
async function costOf({ pid, send }: House, kind: IClientPublishOptions): Promise<number> {
  const sinceUs = processUsage(pid).cpuUs;
  for (let sent = 0; sent < roundCount; sent += 1)
    await Promise.all([setTimeout(pauseMs), send(kind)]);
  return (processUsage(pid).cpuUs - sinceUs) / roundCount;
}

const command = await installedCommand();
await using stack = new AsyncDisposableStack();
const stopping = (server: RunningBroker): RunningBroker => stack.adopt(server, one => one.stop());
const mosquitto = brokers.find(({ name }) => name === 'mosquitto/tuned')!;
const houses: Record<string, House> = {
  Godwit: await houseOn(await startGodwit(command)),
  'Mosquitto (t)': await houseOn(
    await startBroker(stack, mosquitto, { keeps: true, hasUsers: true }),
  ),
  'Bare Node echo': await houseOn(stopping(await startBareServer()), false),
  'Bare Node forwarder': await houseOn(stopping(await startBareServer())),
};
if (values.baseline !== undefined)
  houses.Baseline = await houseOn(await startGodwit(commandIn(values.baseline)));
pinThisProcess(loadCore);

const sides = Object.values(houses);
const rows = [['Message', ...Object.keys(houses)]];
for (const [title, kind] of Object.entries(kinds)) {
  // At a house's rate, the JIT compiler would need minutes.
  for (let sent = 0; sent < warmUpCount; sent += 1)
    await Promise.all(sides.map(house => house.send(kind)));
  const costs = sides.map((): number[] => []);
  for (let round = 0; round < rounds; round += 1)
    for (const [at, house] of sides.entries()) costs[at].push(await costOf(house, kind));
  rows.push([title, ...costs.map(all => shortNumber(median(all)))]);
}
saveTable(rows, 'installed-house');
