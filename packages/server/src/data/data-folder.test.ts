import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import fs, { cpSync, existsSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NodeDisk } from '@godwit/storage-local';
import { UNFINISHED_MARKER as marker } from '@godwit/storage-local/internal';
import { Fixture } from '@godwit/testkit/fixture';
import { findBackup } from '../installation/installation.ts';
import type { Json } from '../testing/call-api.ts';
import { replaceBuiltin } from '../testing/replace-builtin.ts';
import { ServerSite } from '../testing/server-site.ts';
import { backupStore, restoreStore } from './backup/backup.ts';
import { fillFolder, finishBackup } from './data-folder.ts';
import { isUnfinished, stagingName } from './home-folders.ts';
import { repairStore } from './repair/repair.ts';
import { exportStore, inspectStore, verifyStore } from './store.ts';

type Files = Record<string, string>;
const older = { 'godwit.json': 'old', 'backup.json': 'old', 'state-1.log': 'old' };
const newer = { 'godwit.json': 'new', 'backup.json': 'new', 'state-2.log': 'new' };

async function put(folder: string, files: Files): Promise<void> {
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) fs.writeFileSync(join(folder, name), text);
}

/** The folder's files, without locks and without the leftovers that the next backup deletes. */
function filesIn(folder: string): Files {
  const names = readdirSync(folder).filter(
    name => !name.startsWith('lock') && name !== stagingName,
  );
  return Object.fromEntries(names.map(name => [name, readFileSync(join(folder, name), 'utf8')]));
}

/** Replaces the backup in `usb`, and reports each step on the disk before it happens. */
async function replaceBackup(t: TestContext, usb: string, onStep: (step: string) => void) {
  await put(usb, older);
  await using fixture = new Fixture();
  for (const name of ['rename', 'rm', 'unlink', 'writeFile'] as const) {
    const original: Json = fs.promises[name];
    replaceBuiltin(fixture, fs.promises, {
      [name](path: string, ...rest: unknown[]) {
        if (name === 'writeFile' || existsSync(path))
          onStep(`${name.replace('unlink', 'rm')} ${basename(path)}`);
        return original(path, ...rest);
      },
    });
  }
  const { mock } = t.mock.method(NodeDisk.prototype, 'syncDirectory');
  mock.mockImplementation(async function (this: NodeDisk) {
    onStep(`sync ${basename(this.name)}`);
  });
  await fillFolder(usb, true, staging => put(staging, newer));
  mock.mockImplementation(async () => {});
}

test('a crash at any step of a backup leaves the whole old backup or the whole new one', async t => {
  const site = new Fixture(t);
  const usb = site.path('usb');
  const crashes: string[] = [];
  await replaceBackup(t, usb, step => {
    crashes.push(site.path(`${crashes.length} ${step}`));
    cpSync(usb, crashes.at(-1)!, {
      recursive: true,
      filter: file => !/^lock/.test(basename(file)),
    });
  });
  const lastOld = crashes.findIndex(name => name.endsWith(`rename ${stagingName}`));
  for (const [at, folder] of [...crashes, usb].entries()) {
    await finishBackup(folder);
    deepEqual([folder, filesIn(folder)], [folder, at <= lastOld ? older : newer]);
  }
});

test('a power cut cannot reorder the steps of a backup that depend on each other', async t => {
  const steps = ['start'];
  await replaceBackup(t, new Fixture(t).path('usb'), step => steps.push(step));
  for (const [first, synced, second] of [
    ['start', stagingName, `rename ${stagingName}`],
    [`writeFile ${marker}`, 'usb', `rename ${stagingName}`],
    [`rename ${stagingName}`, 'usb', 'rm godwit.json'],
    ['rm godwit.json', 'usb', 'rm state-1.log'],
    ['rm state-1.log', 'usb', 'rename import.ready'],
    ['rename import.ready', 'usb', 'rename state-2.log'],
    ['rename state-2.log', 'usb', 'rename godwit.json'],
    ['rename godwit.json', 'usb', `rm ${marker}`],
  ]) {
    const [from, to] = [steps.indexOf(first), steps.indexOf(second)];
    const isSynced = from >= 0 && to > from && steps.slice(from, to).includes(`sync ${synced}`);
    ok(isSynced, `no fsync between "${first}" and "${second}" in: ${steps.join(', ')}`);
  }
});

test('an import marks the data as unfinished, and does not take over files of an earlier attempt', async t => {
  const site = new Fixture(t);
  site.write(marker, '');
  site.write(`${stagingName}/state-9.log`, 'stale');
  for (const replace of [false, true]) {
    await fillFolder(site.folder, replace, staging => {
      ok(isUnfinished(site.folder));
      return put(staging, { 'godwit.json': 'new' });
    });
    deepEqual(filesIn(site.folder), { 'godwit.json': 'new' });
  }
});

for (const name of ['godwit.json', 'backup.json']) {
  test(`an unfinished folder with only ${name} stays unfinished`, async t => {
    const { folder } = new Fixture(t);
    await put(folder, { [marker]: '', [name]: '' });
    await finishBackup(folder);
    ok(isUnfinished(folder));
  });
}

test('a backup that another command is still writing is left to that command', async t => {
  const site = new Fixture(t);
  await put(site.folder, older);
  site.defer(await (await NodeDisk.open(site.folder)).lock());
  await finishBackup(site.folder);
  site.write(marker, '');
  await rejects(finishBackup(site.folder), { code: 'locked' });
  ok(isUnfinished(site.folder));
});

test('each command first completes an interrupted backup', async t => {
  const site = new ServerSite(t);
  await (await site.startServer('storage.dataDir = "@/data"\n[[listeners]]\nport = 0')).close();
  await backupStore(site.path('data'), site.path('whole'));
  const commands: Record<string, (backup: string) => Promise<unknown>> = {
    verify: verifyStore,
    find: findBackup,
    inspect: backup => inspectStore(backup, 1),
    export: backup => exportStore(backup, () => {}),
    repair: backup => repairStore(backup, site.path('repaired')),
    copy: backup => backupStore(backup, site.path('copied')),
    restore: backup => restoreStore(site.path('restored'), backup, false),
    fill: backup =>
      rejects(
        fillFolder(backup, false, staging => put(staging, newer)),
        /not empty/,
      ),
  };
  for (const [name, run] of Object.entries(commands)) {
    cpSync(site.path('whole'), site.path(name, 'import.ready'), { recursive: true });
    site.write(`${name}/${marker}`, '');
    await run(site.path(name));
    equal(isUnfinished(site.path(name)), false, name);
  }
});

test('only the copy of a backup has its installation, which verify checks', async t => {
  const site = new ServerSite(t);
  await (await site.startServer('storage.dataDir = "@/data"\n[[listeners]]\nport = 0')).close();
  site.write('data/installation.json', 'outdated');
  await backupStore(site.path('data'), site.path('first'));
  equal(existsSync(site.path('first/installation.json')), false);
  site.write('first/installation.json', 'without a checksum');
  await backupStore(site.path('first'), site.path('second'));
  await rejects(
    verifyStore(site.path('second')),
    ({ problems }: Json) => problems[0].file === 'installation.json',
  );
});
