/**
 * The processor time that one message costs the client, beside MQTT.js: on Node over TCP and in
 * Chromium over WebSocket, for small and large messages. Prints medians of alternating rounds,
 * and the median of each round's ratio to MQTT.js.
 *
 *     npm run build && npm run bench -- client-cost [rounds] [row pattern]
 */
import { execFile, execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { createBroker } from '@godwit/broker/node';
import { connect } from '@godwit/client/node';
import { build } from 'esbuild';
import { assembleClient } from '../../tools/distribution/client-package.ts';
import { Chromium } from '../support/chromium.ts';
import type { Workload } from '../support/client-cost-load.ts';
import { canPin, loadCore, pinned, serverCore } from '../support/pinning.ts';
import { median, shortNumber, table } from '../support/report.ts';

const rounds = Number(process.argv[2] ?? 9);
const pattern = new RegExp(process.argv[3] ?? '');
const load = join(import.meta.dirname, '../support/client-cost-load.ts');
const published = mkdtempSync(join(tmpdir(), 'godwit-client-'));
const workloads: readonly Workload[] = (['publish', 'receive'] as const).flatMap(direction => [
  { direction, qos: 0, bytes: 16, messages: 120_000 },
  { direction, qos: 1, bytes: 16, messages: 40_000 },
  { direction, qos: 1, bytes: 262_144, messages: 2_000 },
]);

/** Microseconds per message in a new process, after a warm-up. */
async function onNode(module: string, workload: Workload): Promise<number> {
  const program = `import * as library from '${module}';
    import { run } from '${load}';
    const work = () => run(library, '${tcp.url}', ${JSON.stringify(workload)});
    await work();
    const before = process.cpuUsage();
    await work();
    const { user, system } = process.cpuUsage(before);
    process.stdout.write(String(user + system));`;
  const [command, ...args] = pinned(loadCore, [
    process.execPath,
    '--input-type=module',
    '-e',
    program,
  ]);
  const { stdout } = await promisify(execFile)(command, args, { cwd: import.meta.dirname });
  return Number(stdout) / workload.messages;
}

/** Microseconds per message in the process of a new page, after a warm-up. */
async function inChromium(module: string, workload: Workload): Promise<number> {
  const contents = `import ${module === 'mqtt' ? '' : '* as'} library from '${module}';
    import { run } from '${load}';
    globalThis.work = () => run(library, '${webSocket.url}', ${JSON.stringify(workload)});`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: import.meta.dirname },
    bundle: true,
    write: false,
  });
  return (await browser.measure(`${outputFiles[0].text}; work()`, 'work()')) / workload.messages;
}

// This process runs the broker.
if (canPin) execFileSync('taskset', ['-apc', String(serverCore), String(process.pid)]);
await using broker = await createBroker();
const tcp = await broker.listen('mqtt://127.0.0.1:0');
const webSocket = await broker.listen('ws://127.0.0.1:0/mqtt');
await using browser = new Chromium();
// The feeder publishes the messages that a receiving client orders.
await using feeder = await connect(tcp.url);
void (await feeder.subscribe('order')).each(async order => {
  const { window, bytes, qos } = order.json<Workload & { window: number }>();
  const payload = new Uint8Array(bytes);
  await Promise.all(Array.from({ length: window }, () => feeder.publish('in', payload, { qos })));
});

try {
  await assembleClient(published);
  const rows: string[][] = [];
  for (const [platform, measure, entries] of [
    ['Node', onNode, ['node', 'mqttjs']],
    ['Chromium', inChromium, ['index', 'mqttjs-page']],
  ] as const) {
    const modules = [...entries.map(entry => join(published, `dist/${entry}.js`)), 'mqtt'];
    for (const workload of workloads) {
      const title = `${platform}, ${workload.direction}, QoS ${workload.qos}, ${workload.bytes} B`;
      if (!pattern.test(title)) continue;
      const costs: number[][] = modules.map(() => []);
      for (let round = 0; round < rounds; round += 1) {
        for (const [at, module] of modules.entries())
          costs[at].push(await measure(module, workload));
      }
      const [own, entry, peer] = costs;
      const compared = (ours: number[]): string => {
        const ratio = median(ours.map((cost, round) => cost / peer[round]));
        return `${shortNumber(median(ours))} (${ratio.toFixed(2)})`;
      };
      rows.push([title, compared(own), compared(entry), shortNumber(median(peer))]);
    }
  }
  table(['µs per message', '@godwit/client', 'its MQTT.js entry', 'MQTT.js'], rows);
} finally {
  rmSync(published, { recursive: true });
}
