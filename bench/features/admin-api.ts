/**
 * Response times of the HTTP API with 100,000 sessions, of which 10,000 are connected.
 * Run: npm run bench -- admin-api 1 4    (the numbers of homes)
 */

import { join } from 'node:path';
import { Program } from '@godwit/testkit/program';
import { RawClient } from '../support/raw-client.ts';

const sessions = 100_000;
const connected = 10_000;
const runs = 9;
const launcher = join(import.meta.dirname, '../../packages/cli/bin/godwit.js');

const requests = [
  '/api/v1/clients',
  '/api/v1/clients?offset=99000',
  '/api/v1/clients?search=777',
  '/api/v1/clients?sort=clientId',
  '/api/v1/clients?sort=clientId&offset=9900',
  '/api/v1/clients/device-777',
  '/api/v1/subscriptions?offset=99000',
  '/metrics',
];

async function fill(port: number): Promise<void> {
  let next = 0;
  await Promise.all(
    Array.from({ length: 200 }, async () => {
      while (next < sessions) {
        next += 1;
        const number = next;
        const client = await RawClient.open(port, `device-${number}`);
        await client.subscribe(`commands/${number}`);
        if (number > connected) client.close();
      }
    }),
  );
}

async function readAll(url: string): Promise<void> {
  const ids = new Set<string>();
  for (let cursor: string | null = 'start'; cursor !== null; ) {
    const page = JSON.parse(await get(`${url}/api/v1/clients?limit=1000&cursor=${cursor}`));
    for (const { clientId } of page.items) ids.add(clientId);
    cursor = page.cursor;
  }
  if (ids.size !== sessions) throw new Error(`the list has ${ids.size} sessions`);
}

async function get(url: string): Promise<string> {
  const response = await fetch(url);
  if (!response.ok || response.headers.has('godwit-missing-homes'))
    throw new Error(`${url} failed`);
  return response.text();
}

async function medianMs(count: number, run: () => Promise<unknown>): Promise<number> {
  const times: number[] = [];
  while (times.length < count) {
    const start = performance.now();
    await run();
    times.push(performance.now() - start);
  }
  return Math.round(times.sort((a, b) => a - b)[count >> 1]);
}

for (const homes of process.argv.slice(2)) {
  const settings = [
    `threads.homes=${homes}`,
    'admin.requestsPerSecondMax=10000',
    'limits.loopDelayMaxMs=0',
  ];
  const args = [
    launcher,
    'serve',
    '--port',
    '0',
    '--admin',
    '0',
    ...settings.flatMap(one => ['--set', one]),
  ];
  const server = new Program(process.execPath, args, { lifeMs: 0 });
  try {
    const mqtt = await server.says(/listening on (\S+)\n/);
    const admin = await server.says(/administered at (\S+)\n/);
    await fill(Number(new URL(mqtt).port));
    console.log(`homes: ${homes}`);
    for (const path of requests)
      console.log(`${await medianMs(runs, () => get(admin + path))} ms\t${path}`);
    console.log(`${await medianMs(3, () => readAll(admin))} ms\tall sessions by cursor`);
  } finally {
    await server.stop('SIGTERM');
  }
}
