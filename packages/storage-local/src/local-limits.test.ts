import { throws } from 'node:assert/strict';
import { test } from 'node:test';
import { completeLimits } from './local-limits.ts';

test('a limit out of its range is refused by name', () => {
  for (const [name, value] of [
    ['banBytesMax', -1],
    ['cacheBytesMax', 0.5],
    ['segmentBytes', 4095],
    ['segmentBytes', 2 ** 30 + 1],
    ['entryBytesMax', 2 ** 30 + 1],
    ['acceptBytesMax', 1024],
  ] as const)
    throws(() => completeLimits({ [name]: value }), {
      name: 'RangeError',
      message: new RegExp(name),
    });
});
