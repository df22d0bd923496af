/**
 * The history of one topic in a stream, and in one ten times as large, with few topics and with many.
 *
 *     npm run bench -- topic-history [--messages 100000]
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import type { HistoryQuery } from '@godwit/broker';
import { createBroker } from '@godwit/broker/node';
import { openEngine } from '@godwit/storage-local';
import { median, shortNumber, table } from '../support/report.ts';

const { values } = parseArgs({ options: { messages: { type: 'string', default: '100000' } } });
const root = mkdtempSync(join(tmpdir(), 'godwit-history-'));
process.once('exit', () => rmSync(root, { recursive: true }));
const payload = Buffer.alloc(100);

/** The processor time of all threads, in milliseconds. */
async function cpuMs(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

/** Two topics have 100 messages each, spread over the whole stream. A quiet one has only the first. */
async function column(count: number, topics: number): Promise<string[]> {
  await using broker = await createBroker({
    engine: await openEngine(join(root, `${count}-${topics}`)),
    streams: [{ name: 's', filter: 's/#' }],
  });
  const topicOf = (at: number): string =>
    at === 0
      ? 's/quiet'
      : (['', 's/rare', 's/other'][at % (count / 100)] ?? '') || `s/${at % topics}`;
  const writeMs = await cpuMs(async () => {
    for (let at = 0; at < count; at += 1000) {
      const message = (_: unknown, i: number) =>
        ({ topic: topicOf(at + i), payload, qos: 1, retain: false }) as const;
      await broker.publishDurably(Array.from({ length: 1000 }, message));
    }
  });
  const ask = async (query: HistoryQuery, expected: number): Promise<void> => {
    let found = 0;
    for (let cursor: string | null | undefined; cursor !== null && found < expected; ) {
      const page = await broker.streams.history('s', { ...query, cursor, limit: expected - found });
      found += page.items.length;
      cursor = page.next;
    }
    if (found !== expected) throw new Error(`found ${found} of ${expected} messages`);
  };
  const repeated = async (work: () => Promise<void>): Promise<number> => {
    const timesMs: number[] = [];
    for (let round = 0; round < 21; round += 1) timesMs.push(await cpuMs(work));
    return median(timesMs);
  };
  const timesMs = [
    await cpuMs(() => ask({ filter: 's/other' }, 100)),
    await cpuMs(() => ask({ filter: 's/rare' }, 100)),
    await repeated(() => ask({ filter: 's/rare' }, 100)),
    await repeated(() => ask({ filter: 's/quiet', order: 'newest' }, 1)),
  ];
  return [
    `${((1000 * writeMs) / count).toFixed(1)} µs`,
    ...timesMs.map(ms => `${ms < 10 ? ms.toFixed(2) : shortNumber(ms)} ms`),
  ];
}

const small = Number(values.messages);
const cases = [100, 100_000].flatMap(topics => [small, 10 * small].map(count => [count, topics]));
const columns: string[][] = [];
for (const [count, topics] of cases) columns.push(await column(count, topics));
const rows = [
  'write a message',
  'the first question, which builds the index',
  '100 messages of another topic',
  'those 100 messages again',
  "a quiet topic's last value, repeated",
];
table(
  ['processor time', ...cases.map(([count, topics]) => `${count} in ${topics} topics`)],
  rows.map((name, i) => [name, ...columns.map(cells => cells[i])]),
);
