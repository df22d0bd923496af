/**
 * What hostile clients cost the honest ones: 200 subscribers of one publisher are measured beside
 * each attack in turn, with the bounds that a server has by default or with tighter ones, and alone
 * before and after. Prints a table; judges nothing but that frozen clients meet a bound. With `disk`
 * the server has a data directory.
 *
 *   npm run bench -- hostile [tight] [disk] [words of the attacks wanted]
 */

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '@godwit/testkit/free-port';
import { testCertificates } from '@godwit/transport/test-certificates';
import { type RunningBroker, running } from '../support/broker-process.ts';
import { type Attack, attack, attacks } from '../support/hostile-attacks.ts';
import type { Observed } from '../support/hostile-server.ts';
import { type Measured, measure } from '../support/measurement.ts';

type Ports = Readonly<Record<Attack['port'], number>>;

interface Row {
  readonly measured: Measured;
  readonly observed: Observed;
}

const isTight = process.argv.includes('tight');
const isOnDisk = process.argv.includes('disk');
const words = process.argv.slice(2).filter(word => word !== 'tight' && word !== 'disk');
const seconds = 6;
const healthy = { args: ['fan', '-n', '200', '-r', '50', '-s', '4096', '-t', 'healthy'] };
const serverFile = fileURLToPath(new URL('../support/hostile-server.ts', import.meta.url));

/** The bounds that are off, or wide, by default. */
const tightLimits = [
  'publishMessagesPerSecond = 500',
  'publishBytesPerSecond = 4_000_000',
  'subscribesPerSecond = 100',
  'subscriptionsPerSessionMax = 1_000',
  'topicLevelsMax = 32',
  'topicBytesMax = 1_024',
  'retainedMessagesMax = 10_000',
  'packetBytesMax = 65_536',
  'slowClientTimeoutMs = 10_000',
  'outboundBytesMax = 1_048_576',
];

async function started(folder: string, ports: Ports): Promise<RunningBroker> {
  const config = [
    `[[listeners]]\ntype = "mqtts"\nport = ${ports.tls}`,
    `cert = "${join(folder, 'a.crt')}"\nkey = "${join(folder, 'a.key')}"`,
    `[[listeners]]\ntype = "ws"\nport = ${ports.web}`,
    // The last to be opened: when it listens, all do.
    `[[listeners]]\nport = ${ports.plain}`,
    '[log]\nlevel = "error"',
    ...(isTight ? ['[limits]', ...tightLimits] : []),
    ...(isOnDisk ? ['[storage]', `dataDir = "${join(folder, `${ports.plain}`)}"`] : []),
  ];
  const file = join(folder, 'godwit.toml');
  await writeFile(file, config.join('\n'));
  // The options that `godwit serve` passes to Node.
  const options = ['--max-semi-space-size=4', '--initial-old-space-size=64'];
  const args = [
    ...options,
    '--conditions=godwit-source',
    serverFile,
    file,
    join(folder, 'counts.json'),
  ];
  return await running(process.execPath, args, ports.plain);
}

async function beside(one: Attack, folder: string): Promise<Row> {
  const ports = { plain: await freePort(), tls: await freePort(), web: await freePort() };
  const broker = await started(folder, ports);
  const end = await attack(one, ports[one.port]);
  let measured: Measured;
  try {
    const times = { warmUpSeconds: 1, seconds: one.seconds ?? seconds };
    measured = await measure(healthy, broker, times);
  } finally {
    // Stop the broker first, so that its counters exclude the end of the attack.
    await broker.stop();
    end();
  }
  const observed = JSON.parse(await readFile(join(folder, 'counts.json'), 'utf8')) as Observed;
  return { measured, observed };
}

/** Formats the counters of the limits that were hit. */
function done({ counts }: Observed): string {
  const names = Object.keys(counts).filter(
    name =>
      /Refused|Dropped|Paused|slowClients|Timeouts|protocolErrors/.test(name) && counts[name] > 0,
  );
  return names.map(name => `${name} ${counts[name].toLocaleString('en')}`).join(', ');
}

function megabytes(bytes: number): string {
  return `${Math.round(bytes / 1e6)}`;
}

function row({ name }: Attack, { measured, observed }: Row): string {
  const { p50, p99, lost, closed, cores } = measured;
  const { memory, late } = observed;
  const ms = (microseconds: number): string => `${(microseconds / 1e3).toFixed(1)} ms`;
  const course = [0.33, 0.66, 1].map(at => memory[Math.ceil(at * memory.length) - 1] ?? 0);
  const cells = [
    ...[name, ms(p50), ms(p99), lost, closed],
    `${late.p99.toFixed(0)}, ${late.max.toFixed(0)} ms`,
    cores?.toFixed(2),
    `${course.map(megabytes).join(', ')} MB`,
    done(observed),
  ];
  return `| ${cells.join(' | ')} |`;
}

const folder = await mkdtemp(join(tmpdir(), 'godwit-hostile-'));
const { server } = await testCertificates();
await writeFile(join(folder, 'a.crt'), server.cert);
await writeFile(join(folder, 'a.key'), server.key);
console.log('| Beside the 200 | p50 | p99 | lost | closed | loop late | CPU | memory | counted |');
console.log('|---|---|---|---|---|---|---|---|---|');
for (const one of attacks) {
  if (words.length > 0 && !words.some(word => one.name.includes(word))) continue;
  const found = await beside(one, folder);
  console.log(row(one, found));
  if (!one.name.includes('frozen')) continue;
  const { messagesDroppedSlowClient, publishersPaused } = found.observed.counts;
  assert(messagesDroppedSlowClient + publishersPaused > 0, 'no bound was met');
}
await rm(folder, { recursive: true });
