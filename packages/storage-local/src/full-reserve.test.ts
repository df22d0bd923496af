/** When even the reserve of a full disk is used up, writes wait, and none is reported durable too early. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { World } from './testing/world.ts';

for (const call of ['settle', 'settleMarks'] as const) {
  for (const isFreed of [false, true]) {
    test(`a crash keeps each mark that ${call} has confirmed on a disk that ${isFreed ? 'was' : 'is'} full`, async () => {
      const world = new World();
      const { engine, accept } = await world.start();
      const { accepts } = engine;
      await accept(new Uint8Array(1));
      await world.clock.settle();
      accepts.onMark((key, into) => into.subarray(0, 3000).fill(key).length);
      world.disk.bytesMax = world.disk.bytesUsed;
      const confirmed: number[] = [];
      let asked = 0;
      while (confirmed.length === asked) {
        const key = ++asked;
        ok(key < 200, 'the reserve is bounded');
        accepts.touch(key);
        accepts[call]!(() => confirmed.push(key));
        await world.clock.settle();
      }
      if (isFreed) world.disk.bytesMax = Number.POSITIVE_INFINITY;
      await world.clock.advance(5000);
      equal(confirmed.length, isFreed ? asked : asked - 1);
      await world.crash();
      const { marks } = await world.start();
      deepEqual(
        confirmed.map(key => marks.get(key)?.[0]),
        confirmed,
      );
    });
  }
}

for (const [place, fileBytes, freeBytes] of [
  ['its file', 16_384, 100],
  ['a new file', 4096, 0],
] as const) {
  test(`a chunk without room in ${place} leaves no trace, and the stream goes on`, async () => {
    const world = new World();
    const { disk } = world;
    const stream = await (await world.start()).engine.streams.open('s', fileBytes);
    await stream.append(1, 1, new Uint8Array(5000).fill(1));
    await world.clock.settle();
    const before = [disk.bytesUsed, await disk.list()];
    disk.bytesMax = disk.bytesUsed + freeBytes;
    await rejects(stream.append(2, 1, new Uint8Array(5000)), { code: 'full' });
    deepEqual([disk.bytesUsed, await disk.list()], before);
    disk.bytesMax = Number.POSITIVE_INFINITY;
    await stream.append(2, 1, Uint8Array.of(2));
    await world.crash();
    const after = await (await world.start()).engine.streams.open('s', fileBytes);
    deepEqual(await Promise.all(after.chunks.map(async one => (await after.read(one))[0])), [1, 2]);
  });
}
