import assert from 'node:assert/strict';
import { ChildProcess } from 'node:child_process';
import { mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { copyData } from '@godwit/storage-local/internal';
import { until, VirtualClock } from '@godwit/testkit';
import { backupStore } from '../src/data/backup/backup.ts';
import { BackupSchedule } from '../src/data/backup/backup-schedule.ts';
import { writeManifest } from '../src/data/backup-manifest.ts';
import { identityOf } from '../src/data/data-identity.ts';
import { repairStore } from '../src/data/repair/repair.ts';
import { verifyStore } from '../src/data/store.ts';
import { ServerSite } from '../src/testing/server-site.ts';

const dayMs = 86_400_000;

test('backups keep the newest two whatever the date, and a failed one deletes none', async t => {
  const site = new ServerSite(t);
  const [dataDir, folder] = [site.path('data'), site.path('backups')];
  await (await site.startServer('storage.dataDir = "@/data"\n[[listeners]]\nport = 0')).close();
  const clock = new VirtualClock();
  const { mock: sleeps } = t.mock.method(clock, 'after');
  clock.setWallMs(100 * dayMs);
  const schedule = site.own(
    new BackupSchedule(
      { folder, keep: 2, intervalHours: 24 },
      { dataDir, cluster: undefined },
      clock,
      { info() {}, error() {} },
    ),
  );
  await until(() => sleeps.callCount() === 1);
  /** Lets the schedule look at its folder once, and returns the serial numbers of the backups. */
  const serialsAfter = async (ms: number): Promise<number[]> => {
    const before = sleeps.callCount();
    await clock.advance(ms);
    await until(() => sleeps.callCount() > before);
    return readdirSync(folder)
      .sort()
      .map(name => Number(name.split('-')[1]));
  };
  assert.deepEqual(await serialsAfter(dayMs / 2), [1]);
  // A look at an unchanged folder starts no Node process, so none has to be ended.
  const { mock: kills } = t.mock.method(ChildProcess.prototype, 'kill');
  assert.deepEqual(await serialsAfter(60_000), [1]);
  assert.equal(kills.callCount(), 0);
  clock.setWallMs(101 * dayMs);
  assert.deepEqual(await serialsAfter(60_000), [1, 2]);
  clock.setWallMs(0);
  assert.deepEqual(await serialsAfter(60_000), [2, 3]);

  renameSync(`${dataDir}/state-00000001.log`, site.path('away'));
  clock.setWallMs(102 * dayMs);
  assert.deepEqual(await serialsAfter(60_000), [2, 3]);
  assert.match(schedule.facts!.error!, /data is damaged.*state-00000001\.log/);
  assert.equal(schedule.facts!.isDataDamaged, true);
  assert.equal(schedule.facts!.overdueSince, undefined);
  await serialsAfter(dayMs / 4);
  assert.equal(schedule.facts!.overdueSince, '1970-04-13T00:01:00.000Z');
  renameSync(site.path('away'), `${dataDir}/state-00000001.log`);
  assert.deepEqual(await serialsAfter(15 * 60_000), [3, 4]);
  assert.deepEqual(schedule.facts, {
    folder,
    error: undefined,
    isDataDamaged: false,
    overdueSince: undefined,
    verifiedAtMs: Date.parse('1970-04-13T06:16:00Z'),
  });
  for (const name of readdirSync(folder)) await verifyStore(`${folder}/${name}`);
});

test('a boot in 1970 replaces no backup if the clock is set within 15 minutes', async t => {
  const site = new ServerSite(t);
  const [dataDir, folder] = [site.path('data'), site.path('backups')];
  await (await site.startServer('storage.dataDir = "@/data"\n[[listeners]]\nport = 0')).close();
  const newest = 'godwit-00000001-2026-03-01T020000Z';
  mkdirSync(`${folder}/${newest}`, { recursive: true });
  const clock = new VirtualClock();
  const { mock: sleeps } = t.mock.method(clock, 'after');
  clock.setWallMs(0);
  site.own(
    new BackupSchedule(
      { folder, keep: 1, intervalHours: 24 },
      { dataDir, cluster: undefined },
      clock,
      { info() {}, error() {} },
    ),
  );
  for (let minutes = 0; minutes < 15; minutes += 1) {
    await until(() => sleeps.callCount() > minutes);
    assert.deepEqual(readdirSync(folder), [newest]);
    await clock.advance(60_000);
  }
  await until(() => sleeps.callCount() > 15);
  assert.deepEqual(readdirSync(folder), ['godwit-00000002-1970-01-01T001500Z']);
});

/** Lets a new schedule with `keep = 1` look at the folder `backups` once, and returns its facts. */
async function lookOnce(
  site: ServerSite,
  data: string,
  day: number,
): Promise<NonNullable<BackupSchedule['facts']>> {
  const clock = new VirtualClock(day * dayMs);
  const schedule = new BackupSchedule(
    { folder: site.path('backups'), keep: 1, intervalHours: 24 },
    { dataDir: site.path(data), cluster: undefined },
    clock,
    { info() {}, error: (...line) => void site.lines.push(JSON.stringify(line)) },
  );
  await until(() => clock.timerCount === 1);
  await schedule.close();
  return schedule.facts!;
}

test('data and backups recognize each other, and each advice ends its alarm', async t => {
  const site = new ServerSite(t);
  const folder = site.path('backups');
  const serials = (): number[] =>
    readdirSync(folder)
      .sort()
      .map(name => Number(name.split('-')[1]));
  for (const name of ['data', 'other'])
    await (
      await site.startServer(`storage.dataDir = "@/${name}"\n[[listeners]]\nport = 0`)
    ).close();
  // Like a backup of version 0.3.0, this copy has only the broker's own files.
  const first = `${folder}/godwit-00000001-1970-01-02T000000Z`;
  await copyData(site.path('data'), first);
  await writeManifest(first);
  assert.equal((await lookOnce(site, 'other', 2)).mismatch, 'foreign');
  await verifyStore(first);

  // A backup by hand replaces one of other data, but keeps that beside it.
  const byHand = (name: string) =>
    backupStore(site.path(name), site.path('by-hand'), undefined, true);
  await byHand('data');
  assert.equal((await byHand('data')).keptAs, undefined);
  const { keptAs } = await byHand('other');
  await verifyStore(keptAs!);
  assert.equal(await identityOf(keptAs!), await identityOf(first));

  // Repaired data rotates its earlier backups, and leaves a backup of other data alone.
  await backupStore(site.path('other'), `${folder}/godwit-00000002-1970-01-03T000000Z`);
  await repairStore(site.path('data'), site.path('repaired'));
  await lookOnce(site, 'repaired', 2);
  assert.deepEqual(serials(), [2, 3]);
  assert.match(site.lines.at(-1)!, /never deleted.*godwit-00000002/);

  // A script may move the backups elsewhere.
  for (const name of readdirSync(folder)) renameSync(`${folder}/${name}`, site.path(name));
  await lookOnce(site, 'repaired', 3);
  assert.deepEqual(serials(), [1]);

  // The folder is itself the mount point of a missing disk.
  renameSync(folder, site.path('unplugged'));
  mkdirSync(folder);
  assert.equal((await lookOnce(site, 'repaired', 4)).mismatch, 'missing');
  assert.deepEqual(serials(), []);
  rmSync(site.path('repaired/backup-folder'));
  await lookOnce(site, 'repaired', 4);
  assert.deepEqual(serials(), [1]);

  mkdirSync(`${folder}/godwit-unfinished`);
  assert.match((await lookOnce(site, 'repaired', 5)).error!, /ended during the last attempt/);
});

for (const [toml, message] of [
  ['storage.backup.folder = "b"', /needs storage.dataDir/],
  ['storage.dataDir = "@/d"\nstorage.backup.folder = "@/d/b"', /is inside storage.dataDir/],
  ['sys.alarmWebhook = "http://127.0.0.1/"', /needs the admin listener/],
] as const) {
  test(`a setting is refused because it ${message.source}`, t =>
    assert.rejects(new ServerSite(t).startServer(toml), message));
}
