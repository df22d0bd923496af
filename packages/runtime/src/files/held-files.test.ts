import { equal, rejects } from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { rename, renameSync, rm, rmSync } from './held-files.ts';

const calls = [
  [fs.promises, 'rename', () => rename('a', 'b')],
  [fs.promises, 'rm', () => rm('a')],
  [fs, 'renameSync', async () => renameSync('a', 'b')],
  [fs, 'rmSync', async () => rmSync('a')],
] as const;

const failures = [
  ['win32', 'EPERM', true],
  ['win32', 'EBUSY', true],
  ['win32', 'ENOENT', false],
  ['linux', 'EBUSY', false],
] as const;

for (const [module, name, call] of calls) {
  for (const [platform, code, isRetried] of failures) {
    test(`${name} ${isRetried ? 'tries again' : 'fails'} after ${code} on ${platform}`, async t => {
      t.mock.property(process, 'platform', platform);
      let tries = 0;
      t.mock.method(module as unknown as Record<string, () => void>, name, () => {
        tries += 1;
        if (tries === 1) throw Object.assign(new Error(code), { code });
      });
      await (isRetried ? call() : rejects(call(), { code }));
      equal(tries, isRetried ? 2 : 1);
    });
  }
}
