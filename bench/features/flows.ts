/**
 * What a flow costs the broker, as ratios within one run. The broker runs in this process, the
 * publisher in another, and the flow's target is Mosquitto.
 *
 *     npm run bench -- flows [cpu] [latency] [backlog]
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@godwit/client/node';
import { defaultConfig, Server } from '@godwit/server';
import { freePort } from '@godwit/testkit/free-port';
import { startMosquitto } from '@godwit/testkit/mosquitto';

const rounds = 5;
const floodMessages = 100_000;
const backlogMessages = 2_000_000;
const payload = Buffer.alloc(100, 'x');
const scratch = join(import.meta.dirname, '../../.cache');

function quantile(values: readonly number[], share = 0.5): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * share)];
}

/** Publishes with QoS 1, at full speed or 2,000 a second. Returns the p99 of the wait for PUBACK. */
async function publish(url: string, isPaced: boolean): Promise<number> {
  const client = await connect(url);
  const waits: number[] = [];
  const one = async (at: number): Promise<void> => {
    const startMs = performance.now();
    await client.publish(`site/${at % 100}`, payload, { qos: 1 });
    waits.push(performance.now() - startMs);
  };
  const [count, burst] = isPaced ? [8000, 10] : [floodMessages, 1000];
  for (let sent = 0; sent < count; sent += burst) {
    const acknowledged = Promise.all(Array.from({ length: burst }, (_, at) => one(at)));
    await (isPaced ? sleep(5) : acknowledged);
  }
  while (waits.length < count) await sleep(5);
  await client.close();
  return quantile(waits, 0.99);
}

async function load(server: Server, pace: 'paced' | 'flood'): Promise<number> {
  const [p99] = await once(
    fork(import.meta.filename, ['publish', server.urls[0], pace]),
    'message',
  );
  return p99;
}

/** Runs `use` on a broker with a flow to `port`; without a port, with a durable session that is away. */
async function withBroker<T>(port: number | null, use: (server: Server) => Promise<T>): Promise<T> {
  mkdirSync(scratch, { recursive: true });
  const dataDir = mkdtempSync(join(scratch, 'flows-'));
  const server = await Server.start(
    {
      ...defaultConfig,
      listeners: [{ ...defaultConfig.listeners[0], port: 0 }],
      log: { level: 'silent', format: 'json' },
      storage: { ...defaultConfig.storage, dataDir },
      limits: { ...defaultConfig.limits, queueMessagesMax: 1_000_000 },
      remotes: { far: { url: `mqtt://127.0.0.1:${port}` } },
      flows: port === null ? [] : [{ name: 'up', from: 'site/#', to: 'far:{topic}' }],
    },
    process.stderr,
  );
  try {
    if (port === null) {
      const away = await connect(server.urls[0], {
        clientId: 'away',
        session: { expiryMs: 'never' },
      });
      await away.subscribe('site/#', { qos: 1 });
      await away.close();
    }
    while (server.flows?.list()[0].state === 'starting') await sleep(50);
    return await use(server);
  } finally {
    await server.close();
    rmSync(dataDir, { recursive: true });
  }
}

/** Microseconds of CPU for each message: in the broker's thread, and in the whole process. */
async function cpuOf(server: Server): Promise<number[]> {
  const [thread, all] = [process.threadCpuUsage(), process.cpuUsage()];
  await load(server, 'flood');
  while (server.flows?.list()[0].waitingMessages) await sleep(100);
  const used = [process.threadCpuUsage(thread), process.cpuUsage(all)];
  const handled =
    server.flows?.list()[0].counts.done ?? (await server.broker.inspector.totals()).queuedMessages;
  if (handled !== floodMessages)
    throw new Error(`${handled} of ${floodMessages} messages were handled`);
  return used.map(({ user, system }) => (user + system) / floodMessages);
}

function report(title: string, unit: string, pairs: readonly number[][]): void {
  const ratios = pairs.map(([a, b]) => a / b);
  const [a, b] = [0, 1].map(side => quantile(pairs.map(pair => pair[side])).toFixed(1));
  const [median, min, max] = [quantile(ratios), Math.min(...ratios), Math.max(...ratios)].map(n =>
    n.toFixed(2),
  );
  console.log(`${title}: ${median} (${min} to ${max}); ${a} / ${b} ${unit}`);
}

const studies: Record<string, (port: number) => Promise<void>> = {
  async cpu(port) {
    const pairs: number[][][] = [];
    for (let round = 0; round <= rounds; round += 1) {
      pairs.push([await withBroker(port, cpuOf), await withBroker(null, cpuOf)]);
    }
    for (const [at, part] of ["the broker's thread", 'all threads'].entries()) {
      report(
        `CPU of ${part}, flow / absent session`,
        'µs',
        pairs.slice(1).map(pair => pair.map(used => used[at])),
      );
    }
  },
  async latency(port) {
    const p99 = (to: number): Promise<number> => withBroker(to, server => load(server, 'paced'));
    const pairs: number[][] = [];
    for (let round = 0; round < rounds; round += 1)
      pairs.push([await p99(await freePort()), await p99(port)]);
    report('p99 of PUBACK, target down / up', 'ms', pairs);
  },
  async backlog() {
    await withBroker(await freePort(), async ({ broker }) => {
      const messages = new Array(10_000).fill({ topic: 'site/a', payload, qos: 1, retain: false });
      for (let sent = messages.length; sent <= backlogMessages; sent += messages.length) {
        await broker.publishDurably(messages);
        if (sent % (backlogMessages / 4) !== 0) continue;
        globalThis.gc?.();
        await sleep(500);
        globalThis.gc?.();
        const { heapUsed, external } = process.memoryUsage();
        const { waitingMessages } = broker.reader('up').stats;
        console.log(
          `${waitingMessages} waiting: ${((heapUsed + external) / 2 ** 20).toFixed(0)} MiB`,
        );
      }
    });
  },
};

const args = process.argv.slice(2);
if (args[0] === 'publish') {
  process.send!(await publish(args[1], args[2] === 'paced'), () => process.exit());
} else {
  await using mosquitto = await startMosquitto({
    settings: ['max_inflight_messages 1000', 'set_tcp_nodelay true'],
  });
  for (const name of args.length > 0 ? args : Object.keys(studies))
    await studies[name](mosquitto.port);
}
