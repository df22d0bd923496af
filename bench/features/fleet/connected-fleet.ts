/**
 * What a stored message of a connected fleet costs. The devices send at random times, a backend with
 * a persistent session gets all messages, and the brokers take turns. Each part prints a table:
 * - `mix`: a mix of habits, beside Mosquitto, and beside a bare server and NATS with syncs;
 * - `habits`: the CPU time for each habit, beside Mosquitto;
 * - `waiting`: the rates of clients that wait for their answers, beside those of a baseline.
 *
 *     npm run bench -- connected-fleet [mix | habits | waiting]… [--rounds 5] [--baseline FOLDER] [--quick]
 */
import type { Socket } from 'node:net';
import { parseArgs } from 'node:util';
import { Fixture } from '@godwit/testkit/fixture';
import { startMosquitto } from '@godwit/testkit/mosquitto';
import { connectAsync, type MqttClient } from 'mqtt';
import { startBareServer } from '../../support/bare-server.ts';
import { storingSettings } from '../../support/fleet/beside-mosquitto.ts';
import { FleetBroker } from '../../support/fleet/fleet-broker.ts';
import { type Habit, habits } from '../../support/fleet/habits.ts';
import { type ReadBroker, type ReadingCosts, Readings } from '../../support/fleet/readings.ts';
import { commandIn, installedCommand } from '../../support/installed.ts';
import { loadCore, pinned, pinThisProcess, serverCore } from '../../support/pinning.ts';
import { median, shortNumber, table } from '../../support/report.ts';
import { saveTable } from '../../support/results.ts';
import { startSyncedNats } from '../../support/synced-nats.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '5' },
    baseline: { type: 'string' },
    quick: { type: 'boolean', default: false },
  },
});
const allParts = ['mix', 'habits', ...(values.baseline === undefined ? [] : ['waiting'])];
const parts = positionals.length > 0 ? positionals : allParts;
if (!parts.every(part => allParts.includes(part)))
  throw new Error(`expected mix, habits, or waiting with --baseline; got ${parts.join(' ')}`);
const rate = 2000;
/** Godwit's pace of batches. */
const paceMs = 4;
const [rounds, roundMs, warmUpMs, loopMs, deviceCount] = values.quick
  ? [1, 100, 100, 50, 200]
  : [Number(values.rounds), 3000, 15_000, 500, 2000];
const readingsIn = (ms: number): number => (rate * ms) / 1000;
const baselines = values.baseline === undefined ? [] : [commandIn(values.baseline)];
const commands = [await installedCommand(), ...baselines];

/** Connects the clients that wait for their answers. @returns one step of each, by its title */
async function loopsOn(port: number): Promise<Record<string, () => Promise<unknown>>> {
  const lasting = async (clientId: string, filter: string): Promise<MqttClient> => {
    const client = await connectAsync(`mqtt://127.0.0.1:${port}`, { clientId, clean: false });
    stack.defer(() => client.endAsync(true));
    (client.stream as Socket).setNoDelay();
    await client.subscribeAsync(filter, { qos: 1 });
    return client;
  };
  await (await lasting('away', 'stored')).endAsync();
  const [asker, asked] = [await lasting('asker', 'answers'), await lasting('asked', 'requests')];
  asked.on('message', () => asked.publish('answers', 'x', { qos: 1 }));
  const store = (qos: 1 | 2): Promise<unknown> => asker.publishAsync('stored', 'x', { qos });
  const pool: MqttClient[] = [];
  while (pool.length < deviceCount / 4) pool.push(await lasting(`pool-${pool.length}`, 'nothing'));
  let turn = 0;
  const work = async (): Promise<void> => {
    for (let left = 10; left > 0; left -= 1)
      await pool[turn++ % pool.length].publishAsync('stored', 'x', { qos: 1 });
  };
  return {
    'one message at a time': () => store(1),
    'a window of 20': () => Promise.all(Array.from({ length: 20 }, () => store(1))),
    'one message at a time, QoS 2': () => store(2),
    'a request and its answer': () =>
      new Promise(answered => asker.once('message', answered).publish('requests', 'x', { qos: 1 })),
    'eight workers on a pool, ten messages each': () =>
      Promise.all(Array.from({ length: 8 }, work)),
  };
}

/** Repeats `step` for a round. @returns steps a second */
async function rateOf(step: () => Promise<unknown>): Promise<number> {
  const sinceMs = performance.now();
  let count = 0;
  for (; performance.now() - sinceMs < loopMs; count += 1) await step();
  return (1000 * count) / (performance.now() - sinceMs);
}

await using stack = new AsyncDisposableStack();
const { folder } = stack.use(new Fixture());
const ours = commands.map(command => stack.use(new FleetBroker(command, [])));
for (const broker of ours) await broker.start();
const settings = storingSettings(folder);
const peers: ReadBroker[] = [
  stack.use(await startMosquitto({ settings, under: pinned(serverCore, []) })),
];
if (parts.includes('mix')) {
  for (const start of [() => startBareServer(paceMs), () => startSyncedNats(folder)])
    peers.push(stack.adopt(await start(), one => one.stop()));
}
pinThisProcess(loadCore);
const sides: Readings[] = [];
for (const broker of [...ours, ...peers])
  sides.push(stack.use(await Readings.on(broker, deviceCount)));
for (const [at, side] of sides.entries())
  await side.run(rate, readingsIn(at < ours.length ? warmUpMs : roundMs), habits.mix);

/** Lets the first `count` brokers take turns. @returns the rounds of each */
async function costsOf(habit: Habit, count: number): Promise<ReadingCosts[][]> {
  const costs = sides.slice(0, count).map((): ReadingCosts[] => []);
  for (let round = 0; round < rounds; round += 1) {
    for (const [at, all] of costs.entries())
      all.push(await sides[at].run(rate, readingsIn(roundMs), habit));
  }
  return costs;
}

const titles: Record<keyof ReadingCosts, string> = {
  cpuUs: 'CPU time for a message, µs',
  writes: 'write calls for a message',
  medianMs: 'PUBACK, median, ms',
  slowMs: 'PUBACK, 99th percentile, ms',
  rate: 'messages a second',
};
const names = ['Godwit', ...baselines.map(() => 'Baseline')];
if (parts.includes('mix')) {
  const costs = await costsOf(habits.mix, sides.length);
  const rows = (Object.keys(titles) as (keyof ReadingCosts)[]).map(key => [
    titles[key],
    ...costs.map(all => shortNumber(median(all.map(one => one[key])))),
  ]);
  saveTable(
    [['', ...names, 'Mosquitto (t), without a sync', 'Bare Node server', 'NATS'], ...rows],
    'connected-fleet',
  );
}

if (parts.includes('habits')) {
  const rows: string[][] = [];
  for (const [title, habit] of Object.entries(habits)) {
    if (habit === habits.mix) continue;
    const costs = await costsOf(habit, ours.length + 1);
    const cpuUs = costs.map(all => median(all.map(one => one.cpuUs)));
    rows.push([title, ...cpuUs.map(us => shortNumber(us)), (cpuUs[0] / cpuUs.at(-1)!).toFixed(1)]);
  }
  console.log();
  saveTable(
    [['CPU time for a message, µs', ...names, 'Mosquitto (t)', 'Ratio'], ...rows],
    'fleet-habits',
  );
}

if (parts.includes('waiting')) {
  const loops = await Promise.all(ours.map(({ port }) => loopsOn(port)));
  const rateRows: string[][] = [];
  for (const title of Object.keys(loops[0])) {
    for (const hasFleet of [false, true]) {
      const rates = ours.map((): number[] => []);
      // The rounds below 0 are for the JIT compiler. Each version goes first in every other round.
      for (let round = -rounds; round < 3 * rounds; round += 1) {
        for (const at of round % 2 === 0 ? [0, 1] : [1, 0]) {
          const fleet = hasFleet && sides[at].run(rate, readingsIn(loopMs), habits['one reading']);
          const [steady] = await Promise.all([rateOf(loops[at][title]), fleet]);
          if (round >= 0) rates[at].push(steady);
        }
      }
      const [now, before] = rates.map(median);
      const cells = [shortNumber(now), shortNumber(before), (now / before).toFixed(2)];
      rateRows.push([`${title}, ${hasFleet ? 'beside the fleet' : 'alone'}`, ...cells]);
    }
  }
  console.log();
  table(['Steps a second', ...names, 'Ratio'], rateRows, true);
}
