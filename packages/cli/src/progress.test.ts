import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '@godwit/runtime';
import { VirtualClock } from '@godwit/testkit';
import { withProgress } from './progress.ts';

async function shown(isTTY: boolean, workMs: number): Promise<string[]> {
  const clock = new VirtualClock();
  let text = '';
  const output = { isTTY, write: (more: string) => (text += more) };
  const status = (): string => `${clock.monotonicMs()} done`;
  const working = withProgress('copying', sleep(clock, workMs), { clock, output, status });
  await clock.advance(5000);
  await working;
  return text.split('\r\u001b[K');
}

test('a terminal sees one line that advances, and that is cleared at the end', async () => {
  const lines = ['', 'copying: 500 done, 1 s', 'copying: 1000 done, 1 s', ''];
  assert.deepEqual(await shown(true, 1200), lines);
});

test('quick work and pipes get no output', async () => {
  assert.deepEqual([await shown(true, 100), await shown(false, 1200)], [[''], ['']]);
});
