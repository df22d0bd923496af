import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { EngineError } from '@godwit/storage';
import { isFullDisk } from './storage-error.ts';

for (const [error, isFull] of [
  [new Error('ENOSPC: no space left on device, write'), true],
  [new Error('EDQUOT: disk quota exceeded, write'), true],
  [new EngineError('full', 'there is no space for a record of the mesh'), true],
  [new EngineError('io', 'EIO: i/o error, write'), false],
  [new Error('EACCES: permission denied, open'), false],
] as const) {
  test(`"${error.message}" ${isFull ? 'is' : 'is not'} a full disk`, () => {
    equal(isFullDisk(error), isFull);
  });
}
