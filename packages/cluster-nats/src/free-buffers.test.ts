/** Tests when `freeBuffers` runs a full garbage collection, and when only a minor one. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Program } from '@godwit/testkit/program';

// The rule depends on the size of the heap, so it runs in a process of its own.
const source = `
  globalThis.gc = options => console.log(options?.type ?? 'full');
  const { freeBuffers } = await import(${JSON.stringify(import.meta.resolve('./free-buffers.ts'))});
  globalThis.kept = [];
  for (const [nowMs, megabytes] of JSON.parse(process.argv[1])) {
    kept.push(Buffer.alloc(megabytes * 1024 * 1024));
    freeBuffers(nowMs);
  }`;

test('a full collection needs new buffers, and ten seconds since the last one', async () => {
  const steps = [
    [0, 32, 'full'],
    [1, 0, 'minor'],
    [9_999, 32, 'minor'],
    [10_000, 0, 'full'],
    [10_001, 0, 'minor'],
    [30_000, 1, 'minor'],
  ];
  const args = ['--input-type=module', '--eval', source, JSON.stringify(steps)];
  const { code, stdout, stderr } = await new Program(process.execPath, args).outcome;
  equal(code, 0, stderr);
  deepEqual(
    stdout.trim().split('\n'),
    steps.map(([, , kind]) => kind),
  );
});
