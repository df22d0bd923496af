import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { sleep } from '@godwit/runtime';
import { VirtualClock } from '@godwit/testkit';
import type { Disk, DiskFile } from '../disk/disk.ts';
import { HomeLease } from './home-lease.ts';
import { emptyHome } from './home-record.ts';
import { MemoryLogs } from './memory-logs.ts';
import { ReplicatedDisk } from './replicated-disk.ts';

const calls: Record<string, (disk: ReplicatedDisk, file: DiskFile) => Promise<unknown>> = {
  open: disk => disk.open('other', true),
  list: disk => disk.list(),
  freeBytes: disk => disk.freeBytes(),
  rename: disk => disk.rename('one', 'other'),
  remove: disk => disk.remove('other'),
  write: (_, file) => file.write(Buffer.alloc(1), 0),
  read: (_, file) => file.read(Buffer.alloc(1), 0),
  truncate: (_, file) => file.truncate(0),
  size: (_, file) => file.size(),
  close: (_, file) => file.close(),
};

/** A home with an open segment file. Each call of its own disk takes `delay.ms`. */
async function home() {
  const clock = new VirtualClock();
  const logs = new MemoryLogs().connect();
  const lease = await HomeLease.claim(logs.home, clock, emptyHome('test'), {});
  const delay = { ms: 0 };
  const files = { name: 'data' } as Disk;
  const answer = async () => (delay.ms === 0 ? files : sleep(clock, delay.ms).then(() => files));
  for (const name of Object.keys(calls)) Object.assign(files, { [name]: answer });
  const roomBytes = () => 1e12;
  const disk = new ReplicatedDisk({ files, logs, clock, lease, roomBytes, writers: new Map() });
  return { clock, lease, delay, disk, file: await disk.open('accept-00000001.log', true) };
}

for (const [name, call] of Object.entries(calls)) {
  test(`the lease ends when ${name} hangs for 10 s, also after a rest`, async () => {
    const { clock, lease, delay, disk, file } = await home();
    await clock.advance(30_000);
    delay.ms = 1e9;
    void call(disk, file);
    await clock.advance(9_000);
    equal(lease.isCurrent(), true);
    await clock.advance(1_000);
    match(`${lease.error?.message}`, /data has not answered for 10 s/);
    equal(disk.isBusy, true);
  });
}

test('no timer outlasts the lease', async () => {
  const { clock, lease, file } = await home();
  lease.end(new Error('replaced'));
  await file.close();
  equal(clock.timerCount, 0);
});

test('a disk that is always busy keeps the lease while each call ends in time', async () => {
  const { clock, lease, delay, disk } = await home();
  delay.ms = 8_000;
  for (let turn = 0; turn < 10; turn += 1) {
    void disk.list();
    await clock.advance(4_000);
  }
  await clock.advance(20_000);
  equal(lease.error, null);
  equal(disk.isBusy, false);
});
