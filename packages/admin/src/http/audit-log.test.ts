import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import type { AdminSystem } from '../admin-system.ts';
import type { AuditStreams } from '../audit-entry.ts';
import { AuditLog } from './audit-log.ts';

type Chunk = { first: number; count: number; byteLength: number; bytes: Uint8Array };

/** Streams in memory, which refuse to grow while `isFull` is set. */
class Disk implements AuditStreams {
  isFull = false;
  readonly streams = new Map<string, Chunk[]>();

  async open(name: string): ReturnType<AuditStreams['open']> {
    const chunks = this.streams.get(name) ?? [];
    this.streams.set(name, chunks);
    return {
      chunks,
      append: async (first, count, bytes) => {
        if (this.isFull) throw new Error('full');
        chunks.push({ first, count, byteLength: bytes.length, bytes });
      },
      read: async chunk => (chunk as Chunk).bytes,
      async trim(upTo) {
        while (chunks.length > 0 && chunks[0].first + chunks[0].count - 1 <= upTo) chunks.shift();
      },
    };
  }
}

function logOn(auditStreams: Disk): AuditLog {
  return new AuditLog({ clock: systemClock, audit() {}, auditStreams } as unknown as AdminSystem);
}

const entry = (path: string) => ({
  who: 'ada',
  address: '',
  method: 'PUT',
  path,
  status: 200,
  details: {},
});

test('a flood of other entries is bounded, and pushes no change out', async () => {
  const disk = new Disk();
  const log = logOn(disk);
  await log.add(entry('change'), true);
  for (let round = 0; round < 12; round += 1) {
    await Promise.all(Array.from({ length: 1000 }, () => log.add(entry('sign-in'))));
  }
  equal(disk.streams.get('audit-other')!.length, 10);
  const found = await logOn(disk).entries();
  deepEqual([found.length, found.at(-1)!.path], [10_001, 'change']);
});

test('an entry that finds the disk full is stored with the next one', async () => {
  const disk = new Disk();
  const log = logOn(disk);
  disk.isFull = true;
  await log.add(entry('first'), true);
  disk.isFull = false;
  await log.add(entry('second'));
  deepEqual(
    (await logOn(disk).entries()).map(({ path }) => path),
    ['second', 'first'],
  );
});

test('entries that have waited for the disk are stored in small chunks', async () => {
  const disk = new Disk();
  const log = logOn(disk);
  const details = { text: 'x'.repeat(200_000) };
  await Promise.all([...'abcde'].map(path => log.add({ ...entry(path), details }, true)));
  deepEqual(
    disk.streams.get('audit')!.map(({ first, count }) => `${first}+${count}`),
    ['1+2', '3+2', '5+1'],
  );
  equal((await logOn(disk).entries()).map(({ path }) => path).join(''), 'edcba');
});

test('a long list of changes continues in further entries', async () => {
  const log = logOn(new Disk());
  const changes = Array.from({ length: 10_000 }, (_, at) => ({
    kind: 'users',
    name: `${at}`,
    before: null,
    after: {},
  }));
  const adding = log.add({ ...entry('import'), changes }, true);
  equal((await log.entries()).length, 1, 'each further entry waits for a turn');
  await adding;
  const found = (await log.entries()).reverse();
  ok(found.length > 1);
  deepEqual(
    found.flatMap(one => one.changes),
    changes,
  );
});
