import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@godwit/testkit';
import { SimulatedFile, snapshotOf } from './simulated-file.ts';

test('a file reads like a plain array, whether its writes are zeros or data', () => {
  for (let seed = 1; seed <= 100; seed += 1) {
    const random = new SeededRandom(seed);
    const below = (end: number) => random.uint32() % end;
    const [file, model] = [new SimulatedFile(), new Uint8Array(400)];
    let length = 0;
    for (let step = 0; step < 20; step += 1) {
      const [at, bytes] = [below(300), new Uint8Array(below(100)).fill(below(2) * step)];
      if (below(5) === 0) {
        file.truncate(at);
        model.fill(0, at);
        length = at;
      } else {
        file.write(snapshotOf(bytes), at);
        model.set(bytes, at);
        length = Math.max(length, at + bytes.length);
      }
      const [from, into] = [below(400), new Uint8Array(400).fill(255)];
      deepEqual(into.subarray(0, file.read(into, from)), model.subarray(from, length));
      equal(file.length, length);
    }
    file.sync();
    file.lose(random);
    deepEqual(file.content, model.subarray(0, length));
  }
});
