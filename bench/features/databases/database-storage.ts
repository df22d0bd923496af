/**
 * A broker on each database, beside one on the local disk: CPU time with 100 messages in flight, the
 * rate of one waiting publisher, a start from an empty cache, takeovers, and a start with a backlog
 * from a distant database. Linux only.
 *
 *     npm run bench -- database-storage [devices] [folder]
 *     npm run bench -- database-storage --backlog [messages]
 *
 * With a folder in which `npm install aedes aedes-persistence-redis` has run, Aedes is measured too.
 */
import { readFileSync, rmSync } from 'node:fs';
import { systemClock } from '@godwit/runtime';
import { Fixture } from '@godwit/testkit/fixture';
import { launcher } from '@godwit/testkit/internal';
import type { Program } from '@godwit/testkit/program';
import { connectAsync } from 'mqtt';
import {
  mariaDatabase,
  postgresDatabase,
  redisDatabase,
} from '../../../test/support/databases/database-servers.ts';
import { SlowLine } from '../../../test/support/remotes/slow-line.ts';

const isBacklogOnly = process.argv[2] === '--backlog';
const [devices = '100000', aedesFolder] = process.argv.slice(isBacklogOnly ? 3 : 2);
const messages = 50_000;
const waitingMs = 3_000;
const payload = Buffer.alloc(100, 'x');

const aedesProgram = `
  import { createServer } from 'node:net';
  import { Aedes } from 'aedes';
  import persistence from 'aedes-persistence-redis';
  const { port, password } = new URL(process.argv[1]);
  const broker = await Aedes.createBroker({ persistence: persistence({ port: +port, password }) });
  const server = createServer({ noDelay: true }, broker.handle).listen(0, '127.0.0.1', () =>
    console.log('listening on mqtt://127.0.0.1:' + server.address().port));`;

await using fixture = new Fixture();
const redis = fixture.own(await redisDatabase());
const places = {
  disk: undefined,
  Redis: redis.url,
  PostgreSQL: fixture.own(await postgresDatabase()).url,
  MariaDB: fixture.own(await mariaDatabase()).url,
};

function cpuMs({ process: { pid } }: Program): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ');
  return 10 * (Number(fields[11]) + Number(fields[12]));
}

function serve(folder: string, url: string | undefined): Program {
  const limits = ['loopDelayMaxMs=0', 'queueMessagesMax=1000000'].flatMap(key => [
    '--set',
    `limits.${key}`,
  ]);
  const args = [launcher, 'serve', '-p', '0', '--data-dir', folder, ...limits];
  return fixture.spawn(process.execPath, args, { env: { GODWIT__STORAGE__URL: url } });
}

async function stop(broker: Program): Promise<void> {
  broker.kill('SIGTERM');
  await broker.outcome;
}

async function subscribeOffline(url: string): Promise<void> {
  const device = await connectAsync(url, { clientId: 'device', clean: false });
  await device.subscribeAsync('load', { qos: 1 });
  await device.endAsync();
}

/** Publishes with QoS 1 to an offline session. */
async function publishing(
  broker: Program,
  count: number,
): Promise<{ cpuMs: number; rate: number }> {
  const url = await broker.says(/listening on (\S+)\n/);
  await subscribeOffline(url);
  const client = await connectAsync(url);
  const publish = (): Promise<unknown> => client.publishAsync('load', payload, { qos: 1 });
  const flood = async (total: number): Promise<void> => {
    const loop = async (): Promise<void> => {
      for (let sent = 0; sent < total / 100; sent += 1) await publish();
    };
    await Promise.all(Array.from({ length: 100 }, loop));
  };
  await flood(count / 5);
  const before = cpuMs(broker);
  await flood(count);
  const used = cpuMs(broker) - before;
  let waited = 0;
  for (
    const endMs = systemClock.monotonicMs() + waitingMs;
    systemClock.monotonicMs() < endMs;
    waited += 1
  )
    await publish();
  await client.endAsync();
  await stop(broker);
  return { cpuMs: used, rate: Math.round((1000 * waited) / waitingMs) };
}

/** Returns a data directory in which each device has a session, a subscription and a waiting message. */
async function fleetFolder(): Promise<string> {
  const broker = serve(fixture.path('fleet'), undefined);
  const url = await broker.says(/listening on (\S+)\n/);
  const sender = await connectAsync(url);
  let next = 0;
  const enrol = async (): Promise<void> => {
    while (next < Number(devices)) {
      const clientId = `device-${next++}`;
      const device = await connectAsync(url, { clientId, clean: false, keepalive: 0 });
      await device.subscribeAsync(`to/${clientId}`, { qos: 1 });
      await device.endAsync();
      await sender.publishAsync(`to/${clientId}`, payload, { qos: 1 });
    }
  };
  await Promise.all(Array.from({ length: 100 }, enrol));
  await sender.endAsync();
  await stop(broker);
  return fixture.path('fleet');
}

/** Ends `active` with `signal`, and prints when a standby serves. @returns that standby */
async function takeOver(
  name: string,
  url: string,
  active: Program,
  signal: NodeJS.Signals,
): Promise<Program> {
  const standby = serve(fixture.path(`${name}-${signal}`), url);
  await standby.says(/standing by/);
  const [sinceMs, cpuBeforeMs] = [systemClock.monotonicMs(), cpuMs(standby)];
  active.kill(signal);
  await standby.says(/listening on/);
  const tookMs = Math.round(systemClock.monotonicMs() - sinceMs);
  console.log(
    `${name}: takeover after ${signal} in ${tookMs} ms, ${cpuMs(standby) - cpuBeforeMs} ms of CPU`,
  );
  return standby;
}

/** Each message waits for its acknowledgement, and so becomes a record of its own. */
async function measureBacklog(name: string, url: string): Promise<void> {
  const filler = serve(fixture.path(`${name}-filler`), url);
  const address = await filler.says(/listening on (\S+)\n/);
  await subscribeOffline(address);
  const client = await connectAsync(address);
  for (let sent = 0; sent < Number(devices); sent += 1)
    await client.publishAsync('load', payload, { qos: 1 });
  await client.endAsync();
  await stop(filler);
  const [, distant] = await SlowLine.before(fixture, url, { bytesPerSecond: 1e9, delayMs: 10 });
  const sinceMs = systemClock.monotonicMs();
  const broker = serve(fixture.path(`${name}-distant`), distant);
  await broker.says(/listening on/);
  const took = `${Math.round(systemClock.monotonicMs() - sinceMs)} ms, ${cpuMs(broker)} ms of CPU`;
  console.log(`${name}: start with ${devices} single messages, 20 ms away, in ${took}`);
  await stop(broker);
}

async function measureRates(): Promise<void> {
  for (const round of [1, 2, 3]) {
    let diskMs = 0;
    for (const [name, url] of Object.entries(places)) {
      const folder = fixture.path(`${name}-${round}`);
      const found = await publishing(serve(folder, url && `${url}?name=round-${round}`), messages);
      diskMs ||= found.cpuMs;
      const ratio = (found.cpuMs / diskMs).toFixed(2);
      console.log(
        `${name}: ${found.cpuMs} ms of CPU (${ratio}); one waiting publisher: ${found.rate}/s`,
      );
    }
    if (aedesFolder === undefined) continue;
    const args = ['--input-type=module', '-e', aedesProgram, redis.url];
    const { rate } = await publishing(
      fixture.spawn(process.execPath, args, { cwd: aedesFolder }),
      200,
    );
    console.log(`Aedes on Redis: one waiting publisher: ${rate}/s`);
  }
}

async function measureFleet(): Promise<void> {
  const fleet = await fleetFolder();
  for (const [name, url] of Object.entries(places)) {
    if (url)
      await fixture.spawn(process.execPath, [launcher, 'store', 'restore', url, fleet]).finish();
    rmSync(fixture.path('cache'), { recursive: true, force: true });
    const sinceMs = systemClock.monotonicMs();
    let broker = serve(url ? fixture.path('cache') : fleet, url);
    await broker.says(/listening on/);
    const took = `${Math.round(systemClock.monotonicMs() - sinceMs)} ms, ${cpuMs(broker)} ms of CPU`;
    console.log(`${name}: start with ${await broker.says(/sessions=(\d+)/)} devices in ${took}`);
    if (url)
      for (const signal of ['SIGKILL', 'SIGTERM'] as const)
        broker = await takeOver(name, url, broker, signal);
    await stop(broker);
  }
}

if (!isBacklogOnly) {
  await measureRates();
  await measureFleet();
}
for (const [name, url] of Object.entries(places))
  if (url) await measureBacklog(name, `${url}?name=backlog`);
