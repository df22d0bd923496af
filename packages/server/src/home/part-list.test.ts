import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { EngineError } from '@godwit/storage';
import { defaultConfig } from '../config/config.ts';
import { type Part, PartList } from './part-list.ts';

const configOf = (intervalSeconds: number) => () => ({
  ...defaultConfig,
  sys: { intervalSeconds },
});

test('a part starts at its stage, and sees a change that it missed when another part failed', async () => {
  const seen: string[] = [];
  const failing: Part = {
    apply({ after }) {
      if (after.sys.intervalSeconds === 3) throw new Error('refused');
    },
  };
  const late: Part = {
    from: 'recovered',
    apply: ({ before, after }) =>
      void seen.push(`${before?.sys.intervalSeconds} to ${after.sys.intervalSeconds}`),
  };
  const parts = new PartList([failing, late]);
  await parts.apply(configOf(1), true);
  parts.stage = 'recovered';
  await parts.apply(configOf(2), false);
  await rejects(parts.apply(configOf(3), true), /refused/);
  await parts.apply(configOf(4), true);
  deepEqual(seen, ['undefined to 2', '2 to 4']);
});

test('a full disk stops a start, but a reload reports it and applies the later parts', async () => {
  const message = 'the storage has no room for the new stream "all"';
  const full: Part = { apply: () => Promise.reject(new EngineError('full', message)) };
  const seen: number[] = [];
  const later: Part = { apply: ({ after }) => void seen.push(after.sys.intervalSeconds) };
  const parts = new PartList([full, later]);
  await rejects(parts.apply(configOf(1), false), { message });
  deepEqual(await parts.apply(configOf(2), true), [{ place: 'the data directory', message }]);
  deepEqual(seen, [2]);
});
