/** Measures what the busiest log server of a cluster stores and processes for a fixed load. */
import { equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { systemClock as clock, sleep } from '@godwit/runtime';
import type { IClientOptions, MqttClient } from 'mqtt';
import type { Fleet } from './fleet.ts';
import type { Machine } from './machine.ts';
import { clientOf, until } from './site.ts';

const devices = 1_200;
const seconds = 20;
/** The time that the cluster gets to place its homes and the leaders of their logs. */
const settleMs = 30_000;
const loads = {
  '1 kB, 1,200 a second': { payload: Buffer.alloc(1_000, 'x'), pauseMs: 1_000 },
  '32 kB, 120 a second': { payload: Buffer.alloc(32_000, 'x'), pauseMs: 10_000 },
};
const tickMs = 10;

interface ServerWork {
  readonly storedBytes: number;
  readonly storedRecords: number;
  readonly receivedBytes: number;
  readonly processorMs: number;
}

/**
 * Each device has a durable session, and sends QoS 1 messages to the next device's own topic.
 * @returns for each load and figure, that of the server that has most of it
 */
export async function busiestServer(
  fleet: Fleet,
  login: IClientOptions,
): Promise<Map<string, number>> {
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
  const read = () => Promise.all(fleet.members.map(machine => workOf(fleet, machine)));
  const figures = new Map<string, number>();
  for (const [name, { payload, pauseMs }] of Object.entries(loads)) {
    const rounds = (seconds * 1000) / pauseMs;
    const before = await read();
    received = 0;
    await Promise.all(
      clients.map(async (client, n) => {
        const startMs = clock.monotonicMs() + (n * pauseMs) / devices;
        for (let round = 0; round < rounds; round += 1) {
          await sleep(clock, Math.max(0, startMs + round * pauseMs - clock.monotonicMs()));
          await client.publishAsync(`devices/${(n + 1) % devices}`, payload, { qos: 1 });
        }
      }),
    );
    await until('all have arrived', () => received >= devices * rounds);
    const after = await read();
    for (const key of Object.keys(after[0]) as (keyof ServerWork)[])
      figures.set(
        `${name}: ${key}`,
        Math.max(...after.map((work, at) => work[key] - before[at][key])),
      );
  }
  await Promise.all(clients.map(client => client.endAsync()));
  return figures;
}

async function workOf(fleet: Fleet, machine: Machine): Promise<ServerWork> {
  const script = `Promise.all(['jsz', 'varz'].map(page => fetch('http://127.0.0.1:1888/' + page)
    .then(answer => answer.json()))).then(pages => console.log(JSON.stringify(pages)))`;
  const reader = machine.service(process.execPath, '--eval', script);
  reader.start();
  equal(await reader.exited, 0, reader.output);
  const [jsz, varz] = JSON.parse(reader.output);
  const stat = readFileSync(`/proc/${fleet.serverPid(machine)}/stat`, 'utf8').split(' ');
  return {
    storedBytes: jsz.bytes,
    storedRecords: jsz.messages,
    receivedBytes: varz.in_bytes,
    processorMs: (Number(stat[13]) + Number(stat[14])) * tickMs,
  };
}
