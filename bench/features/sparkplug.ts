/**
 * Sparkplug metrics a second through one flow, for each second of the whole process's CPU time. The
 * flow drains a backlog of 100 nodes whose messages have 50 metrics each, with only aliases. The ratio
 * compares it with a flow that takes the same values out of JSON with `each`.
 *
 *     npm run bench -- sparkplug [files] [topics]
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { FlowSettings } from '@godwit/flows';
import { defaultConfig, Server } from '@godwit/server';
import { sparkplugBytes } from '@godwit/testkit/sparkplug';
import { median } from '../support/report.ts';

const [rounds, nodes, metricsPerMessage, messagesPerNode] = [3, 100, 50, 128];
const total = nodes * metricsPerMessage * messagesPerNode;
const scratch = join(import.meta.dirname, '../../.cache');

type Format = 'sparkplug' | 'json';

function payloadOf(format: Format, seq: number): Uint8Array {
  const timeMs = 1_800_000_000_000 + 1000 * seq;
  const metrics = Array.from({ length: metricsPerMessage }, (_, alias) => ({
    alias,
    name: `Line/Sensor ${alias}`,
    value: (200 + alias + seq) / 10,
  }));
  if (format === 'json') {
    const time = new Date(timeMs).toISOString();
    const items = metrics.map(({ name, value }) => ({ metric: name, value, time, stale: false }));
    return Buffer.from(JSON.stringify(items));
  }
  const sent = metrics.map(({ alias, name, value }) => ({
    alias,
    timeMs,
    value: { float: value },
    ...(seq === 0 && { name, type: 9 }),
  }));
  return sparkplugBytes(sent, { timeMs, seq });
}

function flowOf(format: Format, target: string): FlowSettings {
  const [it, node] = format === 'json' ? ['item', 'topic'] : ['payload', 'payload.node'];
  const values = `"value": ${it}.value, "time": ${it}.time, "stale": ${it}.stale`;
  return {
    name: 'tags',
    from: 'spBv1.0/#',
    ...(format === 'json' ? { each: 'payload' } : { decode: 'sparkplug' }),
    ...(target === 'files'
      ? { to: 'lake:tags', payload: `{"metric": ${it}.metric, ${values}}` }
      : { to: `plant/{${node}}/{${it}.metric}`, payload: `{${values}}`, retain: true }),
  };
}

/** Metrics for each second of CPU time, and for each second on the clock. */
async function measure(format: Format, target: string): Promise<number[]> {
  mkdirSync(scratch, { recursive: true });
  const folder = mkdtempSync(join(scratch, 'sparkplug-'));
  const server = await Server.start(
    {
      ...defaultConfig,
      listeners: [{ ...defaultConfig.listeners[0], port: 0 }],
      log: { level: 'silent', format: 'json' },
      storage: { ...defaultConfig.storage, dataDir: join(folder, 'data') },
      remotes: { lake: { url: `file://${folder}/lake?seconds=1` } },
      flows: [flowOf(format, target)],
    },
    process.stderr,
  );
  try {
    const flows = server.flows!;
    while (flows.list()[0].state === 'starting') await sleep(50);
    await flows.setPaused('tags', true);
    for (let seq = 0; seq < messagesPerNode; seq += 1) {
      const [kind, payload] = [
        seq === 0 && format !== 'json' ? 'NBIRTH' : 'NDATA',
        payloadOf(format, seq),
      ];
      const topics = Array.from({ length: nodes }, (_, at) => `spBv1.0/hall/${kind}/node${at}`);
      await server.broker.publishDurably(
        topics.map(topic => ({ topic, payload, qos: 0, retain: false })),
      );
    }
    await sleep(1000);
    const [cpu, startMs] = [process.cpuUsage(), performance.now()];
    await flows.setPaused('tags', false);
    while (flows.list()[0].waitingMessages > 0) await sleep(20);
    const [{ user, system }, elapsedMs] = [process.cpuUsage(cpu), performance.now() - startMs];
    const { done } = flows.list()[0].counts;
    if (done !== nodes * messagesPerNode) throw new Error(`only ${done} messages arrived`);
    return [total / ((user + system) / 1e6), total / (elapsedMs / 1000)];
  } finally {
    await server.close();
    rmSync(folder, { recursive: true });
  }
}

for (const target of process.argv.length > 2 ? process.argv.slice(2) : ['files', 'topics']) {
  const runs: number[][] = [];
  for (let round = 0; round < rounds; round += 1) {
    const [[cpu, clock], [json]] = [
      await measure('sparkplug', target),
      await measure('json', target),
    ];
    runs.push([cpu, clock, json / cpu]);
  }
  const [cpu, clock, ratio] = [0, 1, 2].map(at => median(runs.map(run => run[at])));
  console.log(
    `to ${target}: ${cpu.toFixed(0)} metrics per CPU second, ${clock.toFixed(0)} per second; ` +
      `CPU of Sparkplug / JSON: ${ratio.toFixed(2)}`,
  );
}
