/**
 * A server for the benchmark of hostile clients. When it is told to stop it writes down what it
 * counted, and how much memory it had second by second, which nobody else can see.
 *
 *   node --conditions=godwit-source bench/support/hostile-server.ts <configuration> <file for the counts>
 */
import { writeFile } from 'node:fs/promises';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { loadConfig, Server } from '@godwit/server';

export interface Observed {
  readonly counts: Readonly<Record<string, number>>;
  /** Resident memory in bytes, once a second. */
  readonly memory: readonly number[];
  /** Milliseconds by which the event loop was late: 99 of 100 times at most, and once. */
  readonly late: { readonly p99: number; readonly max: number };
}

const delayStepMs = 2;
const [file, countsFile] = process.argv.slice(2);
const server = await Server.start(await loadConfig({ file }), process.stderr);
await server.log.open();
const delay = monitorEventLoopDelay({ resolution: delayStepMs });
delay.enable();
const memory: number[] = [];
const timer = setInterval(() => memory.push(process.memoryUsage.rss()), 1000);

async function stop(): Promise<void> {
  clearInterval(timer);
  const lateMs = (nanoseconds: number): number => Math.max(0, nanoseconds / 1e6 - delayStepMs);
  const late = { p99: lateMs(delay.percentile(99)), max: lateMs(delay.max) };
  const observed: Observed = { counts: { ...server.broker.metrics }, memory, late };
  await writeFile(countsFile, JSON.stringify(observed));
  await server.close();
  process.exit();
}

process.once('SIGTERM', () => void stop());
