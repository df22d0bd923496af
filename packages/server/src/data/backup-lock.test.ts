import { deepEqual, rejects } from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { test } from 'node:test';
import type { NodeDisk } from '@godwit/storage-local';
import { Fixture } from '@godwit/testkit/fixture';
import { lockBackup } from './backup-lock.ts';

function failingDisk(name: string, fields: object): NodeDisk {
  const lock = () => Promise.reject(Object.assign(new Error('no lock'), fields));
  return { name, lock } as unknown as NodeDisk;
}

test('a file lock that another command holds is respected', t =>
  rejects(lockBackup(failingDisk(new Fixture(t).folder, { code: 'locked' })), { code: 'locked' }));

for (const [what, note] of [
  ['no note', undefined],
  ['the note of an ended process', `${2 ** 31 - 1} ${hostname()}`],
  ['the note of another machine', `${process.pid} not-${hostname()}`],
]) {
  test(`a drive without file locks and with ${what} admits one command`, async t => {
    const site = new Fixture(t);
    if (note !== undefined) site.write('lock.holder', note);
    const disk = failingDisk(site.folder, { hasNoLocks: true });
    const unlock = await lockBackup(disk);
    await rejects(lockBackup(disk), new RegExp(`in use by process ${process.pid}`));
    unlock();
    deepEqual(readdirSync(site.folder), []);
  });
}
