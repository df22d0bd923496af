import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { saysFull, saysShortage } from './disk.ts';

for (const [error, kind] of [
  [{ code: 'ENOSPC' }, 'full'],
  [{ code: 'EDQUOT' }, 'full'],
  [{ code: 'EMFILE', syscall: 'open' }, 'short'],
  [{ cause: { code: 'ENOMEM', syscall: 'write' } }, 'short'],
  [{ code: 'ENOMEM', syscall: 'fsync' }, 'broken'],
  [{ code: 'EINTR', syscall: 'fdatasync' }, 'broken'],
  [{ code: 'EIO', syscall: 'write' }, 'broken'],
  [null, 'broken'],
] as const) {
  test(`${JSON.stringify(error)} means that the disk is ${kind}`, () => {
    deepEqual([saysFull(error), saysShortage(error)], [kind === 'full', kind === 'short']);
  });
}
