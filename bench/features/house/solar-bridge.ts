/**
 * What an incoming bridge costs a house with 1,500 retained topics. Each server runs the same
 * `mosquitto.conf`, with a Mosquitto as the remote, and Godwit has autosave.
 *
 *     npm run bench -- solar-bridge [readings] [flood] [day] [--rounds 5] [--baseline FOLDER]
 *                                   [--folder FOLDER --device NAME] [--small-board] [--quick]
 *
 * - `readings`: 40 readings a second with QoS 0, from the start on. This is the default.
 * - `flood`: the remote sends as fast as it can, while a local client pings.
 * - `day`: a day's 3,456,000 readings at full speed.
 *
 * With `--device`, the writes are those of that block device, which only `--folder` may use.
 * `--small-board` starts Node as `godwit serve` does below 192 MiB.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { processUsage } from '@godwit/bench';
import { encodePacket, type Packet, PacketType } from '@godwit/protocol';
import { eventually } from '@godwit/testkit';
import { freePort } from '@godwit/testkit/free-port';
import { running, scratchFile } from '../../support/broker-process.ts';
import { commandIn, installedCommand } from '../../support/installed.ts';
import { median, shortNumber } from '../../support/report.ts';
import { saveTable } from '../../support/results.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '5' },
    baseline: { type: 'string' },
    folder: { type: 'string', default: tmpdir() },
    device: { type: 'string' },
    'small-board': { type: 'boolean', default: false },
    quick: { type: 'boolean', default: false },
  },
});
const scale = values.quick ? 1 / 50 : 1;
const [roundCount, floodCount, dayCount] = [400, 200_000, 3_456_000].map(count => count * scale);
/** The remote gets no further ahead than this, because Mosquitto slows down with a long queue. */
const aheadMax = 20_000;
const smallBoard = ['--max-semi-space-size=1', '--initial-old-space-size=8', '--max-opt=1'];

const encode = (packet: Packet): Uint8Array => encodePacket(packet, 4)!;
const publish = (topic: string, text: string, retain = false): Uint8Array => {
  const flags = { qos: 0, retain, dup: false, packetId: 0 } as const;
  return encode({ type: PacketType.publish, topic, payload: Buffer.from(text), ...flags });
};
/** All readings have one size, so the hub counts them by their bytes. */
const readings = Array.from({ length: 1000 }, (_, n) =>
  publish(`N/battery/${10 + (n % 40)}`, '{"value":52.31}'),
);

interface House {
  readonly pid: number;
  /** The client of the remote that sends the readings. */
  readonly controller: Socket;
  readonly hub: Socket;
  /** A local client that receives nothing. */
  readonly lamp: Socket;
  sent: number;
  received(): number;
}

async function client(port: number, filter?: string): Promise<Socket> {
  const socket = connect({ host: '127.0.0.1', port, noDelay: true });
  const login = { protocolVersion: 4, clientId: '', cleanStart: true, keepAlive: 0 } as const;
  socket.write(encode({ type: PacketType.connect, ...login }));
  await once(socket, 'data');
  if (filter !== undefined) {
    const options = { noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
    const subscriptions = [{ filter, qos: 0 as const, ...options }];
    socket.write(encode({ type: PacketType.subscribe, packetId: 1, subscriptions }));
    await once(socket, 'data');
  }
  return stack.adopt(socket, one => void one.destroy());
}

async function serve(command: readonly string[], lines: readonly string[]) {
  const port = await freePort();
  const common = ['user root', `listener ${port} 127.0.0.1`, 'allow_anonymous true'];
  const tuned = ['max_queued_messages 100000', 'set_tcp_nodelay true', 'log_dest none'];
  const conf = scratchFile('mosquitto.conf', [...common, ...tuned, ...lines]);
  // A server with a thread for its bridges gets a processor for that thread too.
  const args = ['-c', `0-${availableParallelism() - 1}`, ...command, '-c', conf];
  return stack.adopt(await running('taskset', args, port), one => one.stop());
}

async function startHouse(command: readonly string[]): Promise<House> {
  const remote = await serve(['mosquitto'], []);
  const folder = mkdtempSync(join(values.folder, 'godwit-bench-'));
  stack.defer(() => rmSync(folder, { recursive: true }));
  const { pid, port } = await serve(command, [
    ...['persistence true', `persistence_location ${folder}/`],
    ...[
      'connection solar',
      `address 127.0.0.1:${remote.port}`,
      'topic N/# in 0',
      'topic R/# out 0',
    ],
  ]);
  const [controller, hub] = [await client(remote.port), await client(port, 'N/#')];
  const lamp = await client(port);
  for (let n = 0; n < 1500; n += 1) lamp.write(publish(`house/${n}`, 'x'.repeat(100), true));
  const { bytesRead } = hub;
  hub.resume();
  await eventually(() => {
    controller.write(readings[0]);
    if (hub.bytesRead === bytesRead) throw new Error('no reading has crossed the bridge');
  });
  await setTimeout(1000);
  const startBytes = hub.bytesRead;
  const received = (): number => (hub.bytesRead - startBytes) / readings[0].length;
  return { pid, controller, hub, lamp, sent: 0, received };
}

async function sendSlowly(house: House): Promise<undefined> {
  for (let n = 0; n < roundCount; n += 1, house.sent += 1) {
    house.controller.write(readings[n]);
    await setTimeout(25);
  }
}

/** Sends at full speed. @returns the milliseconds that each ping of a local client took meanwhile */
async function sendFast(house: House, count: number): Promise<number[]> {
  const [block, pingsMs, total] = [Buffer.concat(readings), [] as number[], house.sent + count];
  while (house.received() < total) {
    for (; house.sent < total && house.sent - house.received() < aheadMax; house.sent += 1000)
      house.controller.write(block);
    const sinceMs = performance.now();
    house.lamp.write(encode({ type: PacketType.pingreq }));
    await once(house.lamp, 'data');
    pingsMs.push(performance.now() - sinceMs);
    await setTimeout(5);
  }
  return pingsMs.sort((a, b) => a - b);
}

function writtenKiB(pid: number): number {
  if (values.device === undefined)
    return Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))![1]) / 1024;
  execFileSync('sync', ['-f', values.folder]);
  const counts = readFileSync(`/sys/block/${values.device}/stat`, 'utf8').trim().split(/\s+/);
  return Number(counts[6]) / 2;
}

const loads: Readonly<Record<string, (house: House) => Promise<number[] | undefined>>> = {
  readings: sendSlowly,
  flood: house => sendFast(house, floodCount),
  day: house => sendFast(house, dayCount),
};

/** Runs one round, and returns its cells. */
async function measure(house: House, load: string): Promise<string[]> {
  const [kiB, { cpuUs }, { sent }] = [writtenKiB(house.pid), processUsage(house.pid), house];
  const sinceMs = performance.now();
  const pingsMs = await loads[load](house);
  while (house.received() < house.sent) await once(house.hub, 'data');
  const [now, seconds] = [processUsage(house.pid), (performance.now() - sinceMs) / 1000];
  return [
    (now.cpuUs - cpuUs) / (house.sent - sent),
    writtenKiB(house.pid) - kiB,
    now.rssBytes / 1e6,
    seconds,
    pingsMs && median(pingsMs),
    pingsMs?.[Math.floor(0.99 * pingsMs.length)],
  ].map(shortNumber);
}

function godwit(program: string): string[] {
  const node = [process.execPath, ...(values['small-board'] ? smallBoard : [])];
  const keys = ['storage.autosaveSeconds=1800', 'limits.loopDelayMaxMs=0', 'log.level=error'];
  const serving = [...node, program, 'serve', ...keys.flatMap(key => ['--set', key])];
  return values['small-board'] ? ['env', 'MALLOC_ARENA_MAX=1', ...serving] : serving;
}

const commands = { Godwit: godwit(await installedCommand()), Mosquitto: ['mosquitto'] };
if (values.baseline) Object.assign(commands, { Baseline: godwit(commandIn(values.baseline)) });
await using stack = new AsyncDisposableStack();
const houses = new Map<string, House>();
for (const [name, command] of Object.entries(commands)) houses.set(name, await startHouse(command));

const columns = ['CPU µs a reading', 'KiB written', 'MB', 'Seconds', 'Ping ms, median', '99 %'];
const rows = [['Load', 'Server', ...columns]];
for (const load of positionals.length > 0 ? positionals : ['readings']) {
  const rounds = values.quick || load === 'day' ? 1 : Number(values.rounds);
  for (let round = 1; round <= rounds; round += 1)
    for (const [name, house] of houses)
      rows.push([`${load} ${round}`, name, ...(await measure(house, load))]);
}
saveTable(rows, 'solar-bridge');
