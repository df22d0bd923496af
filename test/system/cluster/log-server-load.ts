/** Measures what the busiest log server of a cluster stores and processes for a fixed load. */
import { equal } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { systemClock as clock, sleep } from '@godwit/runtime';
import type { IClientOptions, MqttClient } from 'mqtt';
import type { Fleet } from './fleet.ts';
import type { Machine } from './machine.ts';
import { clientOf, until } from './site.ts';

const devices = 1_200;
/** Few enough that no log is trimmed meanwhile, which would hide what was stored. */
const seconds = 20;
/** The time that the cluster gets to place its homes and the leaders of their logs. */
const settleMs = 30_000;
/** Each payload has this many random bytes, so that compression in NATS cannot skew the counts. */
const payloadBytes = 1_000;
const tickMs = 10;

export interface ServerWork {
  readonly storedBytes: number;
  readonly storedRecords: number;
  readonly receivedBytes: number;
  readonly processorMs: number;
}

/**
 * Each device has a durable session, and sends a QoS 1 message a second to the next device's own topic.
 * @returns for each figure, that of the server that has most of it
 */
export async function busiestServer(fleet: Fleet, login: IClientOptions): Promise<ServerWork> {
  await sleep(clock, settleMs);
  let received = 0;
  const clients: MqttClient[] = [];
  // One at a time, since a node refuses logins while many passwords wait for their check.
  for (let n = 0; n < devices; n += 1) {
    const machine = fleet.members[n % fleet.members.length];
    // A home may be handed to an idler node meanwhile, which cuts its clients.
    const options = { ...login, clientId: `device-${n}`, reconnectPeriod: 1_000 };
    const client = await until('a device is admitted', () => clientOf(machine, options));
    client.on('message', () => {
      received += 1;
    });
    clients.push(client);
  }
  await Promise.all(clients.map((client, n) => client.subscribeAsync(`devices/${n}`, { qos: 1 })));
  const read = () => Promise.all(fleet.members.map(workOf));
  const before = await read();
  await Promise.all(
    clients.map(async (client, n) => {
      const startMs = clock.monotonicMs() + (n * 1000) / devices;
      for (let second = 0; second < seconds; second += 1) {
        await sleep(clock, Math.max(0, startMs + second * 1000 - clock.monotonicMs()));
        const payload = randomBytes(payloadBytes);
        await client.publishAsync(`devices/${(n + 1) % devices}`, payload, { qos: 1 });
      }
    }),
  );
  await until('all have arrived', () => received >= devices * seconds);
  const after = await read();
  await Promise.all(clients.map(client => client.endAsync()));
  const most = (key: keyof ServerWork): number =>
    Math.max(...after.map((work, at) => work[key] - before[at][key]));
  const keys = Object.keys(after[0]) as (keyof ServerWork)[];
  return Object.fromEntries(keys.map(key => [key, most(key)])) as unknown as ServerWork;
}

async function workOf(machine: Machine): Promise<ServerWork> {
  const script = `Promise.all(['jsz', 'varz'].map(page => fetch('http://127.0.0.1:1888/' + page)
    .then(answer => answer.json()))).then(pages => console.log(JSON.stringify(pages)))`;
  const reader = machine.service(process.execPath, '--eval', script);
  reader.start();
  equal(await reader.exited, 0, reader.output);
  const [jsz, varz] = JSON.parse(reader.output);
  const stat = readFileSync(`/proc/${machine.serverPid}/stat`, 'utf8').split(' ');
  return {
    storedBytes: jsz.bytes,
    storedRecords: jsz.messages,
    receivedBytes: varz.in_bytes,
    processorMs: (Number(stat[13]) + Number(stat[14])) * tickMs,
  };
}
