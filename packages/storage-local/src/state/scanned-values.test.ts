import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Table, TableEntry } from '@godwit/storage';
import { World } from '../testing/world.ts';

const MIB = 1024 * 1024;

async function contentOf(table: Table): Promise<Map<string, string>> {
  // The values are decoded last, so they must outlive the memory of the scan.
  const rows: TableEntry[] = [];
  for await (const row of table.load()) rows.push(row);
  return new Map(rows.map(({ key, bytes }) => [key, `${Buffer.from(bytes)}`]));
}

for (const [scannedBytesMax, readsAgain] of [
  [16 * MIB, false],
  [MIB, true],
] as const) {
  test(`a start that may keep ${scannedBytesMax} bytes loads the last value of each key`, async () => {
    const world = new World({ segmentBytes: 4 * MIB });
    world.scannedBytesMax = scannedBytesMax;
    let { engine } = await world.start();
    const expected = { sessions: new Map<string, string>(), retained: new Map<string, string>() };
    const put = (table: keyof typeof expected, key: string, text: string | null): Promise<void> => {
      if (text === null) expected[table].delete(key);
      else expected[table].set(key, text);
      return engine[table].put(key, text === null ? null : Buffer.from(text));
    };
    const puts = Array.from({ length: 6000 }, (_, n) => [
      put('sessions', `\uFEFFé🐦${n % 5000}`, n % 11 === 0 ? null : `${n}`.repeat(n % 3)),
      put('retained', `${n % 5500}`, `${n}`.repeat(n % 300)),
    ]);
    await Promise.all(puts.flat());
    await world.crash();
    ({ engine } = await world.start());
    deepEqual(await contentOf(engine.retained), expected.retained);
    equal(engine.stats.diskReads > 0, readsAgain);
    await put('sessions', '\uFEFFé🐦1', 'newer than the scan');
    deepEqual(await contentOf(engine.sessions), expected.sessions);
    deepEqual(await contentOf(engine.retained), expected.retained);
    await world.crash();
  });
}
