/** Entries stay readable and whole while the log's files roll over, grow, shrink and are cleaned. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogWriter } from './log/log-writer.ts';
import { type StartedEngine, World } from './testing/world.ts';

const KIB = 1024;
const MIB = KIB * KIB;

/** Offers numbered entries, and reads each at the moment when it is accepted, as a broker does. */
function reading({ engine: { accepts } }: StartedEngine) {
  const sizes = new Map<number, number>();
  const unread: number[] = [];
  const faults: string[] = [];
  const isWhole = (at: number, bytes: unknown): boolean =>
    bytes instanceof Uint8Array && Buffer.alloc(sizes.get(at)!, at % 251).equals(bytes);
  let next = 0;
  accepts.onAccepted(upTo => {
    while (unread[0] <= upTo) {
      const at = unread.shift()!;
      try {
        if (!isWhole(at, accepts.read(at))) faults.push(`${at} has other bytes`);
      } catch (error) {
        faults.push(`${at}: ${error}`);
      }
    }
  });
  return {
    sizes,
    unread,
    faults,
    isWhole,
    offer(size: number, canWait = false, canBuffer = false): number {
      next ||= (accepts as unknown as { lane: { accepted: number } }).lane.accepted + 1;
      const at = accepts.offer(Buffer.alloc(size, next % 251), 0, size, 1, canWait, canBuffer);
      if (at === 0) return 0;
      next = at + 1;
      sizes.set(at, size);
      unread.push(at);
      return at;
    },
  };
}

const delays = {
  'a sync interval': { syncIntervalMs: 5000 },
  autosave: { autosaveMs: 5000 },
};

for (const [name, delay] of Object.entries(delays)) {
  for (const isFull of [false, true]) {
    test(`the cleaner leaves entries that wait for ${name}${isFull ? ' on a full disk' : ''}`, async () => {
      const limits = { segmentBytes: 8 * MIB, acceptBytesMax: 64 * MIB, cacheBytesMax: 0 };
      const world = Object.assign(new World(limits), delay);
      const started = await world.start();
      const { accepts, stats } = started.engine;
      const log = reading(started);
      const kept: number[] = [];
      // A burst makes the files grow. They shrink again in the calm, and the large ones are cleaned.
      for (let n = 0; n < 700; n += 1) {
        const at = n < 60 ? log.offer(100 * KIB) : log.offer(40 * KIB, true);
        if (at > 0) kept.push(at);
        await world.clock.advance(n < 60 ? 1 : 400);
        while (kept.length > 2 && !log.unread.includes(kept[0])) accepts.release(kept.shift()!);
        if (isFull && n === 100) world.disk.bytesMax = world.disk.bytesUsed;
      }
      world.disk.bytesMax = Number.POSITIVE_INFINITY;
      await world.clock.advance(10_000);
      assert.deepEqual([log.faults, log.unread, stats.cleanedBytes > 0], [[], [], true]);
      await world.crash();
      const { found } = await world.start();
      for (const at of kept) assert.ok(log.isWhole(at, found.get(at)));
    });
  }
}

test('a batch that is retried after a full disk does not lend its buffer twice', async () => {
  const world = new World({ acceptBytesMax: 8 * MIB, entryBytesMax: MIB });
  const started = await world.start();
  const { clock, disk } = world;
  const log = reading(started);
  await clock.advance(1000);
  disk.bytesMax = disk.bytesUsed;
  disk.latencyMaxMs = 5;
  log.offer(20 * KIB);
  await clock.settle();
  // The second batch fills the rest of the buffer while the first one looks for room.
  assert.ok(log.offer(970 * KIB) > 0);
  await clock.advance(100);
  disk.bytesMax = Number.POSITIVE_INFINITY;
  // The third batch begins while the first one is written.
  for (let ms = 0; log.sizes.size < 3 && ms < 5000; ms += 1) {
    await clock.advance(1);
    log.offer(KIB);
  }
  await clock.advance(5000);
  assert.deepEqual([log.faults, log.unread, log.sizes.size], [[], [], 3]);
  disk.latencyMaxMs = 0;
  await world.crash();
  const { found } = await world.start();
  for (const at of log.sizes.keys()) assert.ok(log.isWhole(at, found.get(at)));
});

test('a view outside the bytes of a record is refused', () => {
  const writer = new LogWriter();
  writer.u32(7);
  assert.deepEqual([...writer.view(0, 4)], [7, 0, 0, 0]);
  for (const [at, length] of [
    [-1, 1],
    [1, 4],
    [Number.NaN, 1],
  ])
    assert.throws(() => writer.view(at, length), /outside a record of 4 bytes/);
});
