import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { sleep } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import { SeededRandom, VirtualClock } from '@godwit/testkit';
import { DataDirectory } from '../data-directory.ts';
import type { Disk } from '../disk/disk.ts';
import { SimulatedDisk } from '../disk/simulated-disk.ts';
import { readText, SUPERBLOCK, withFile, writeText } from '../disk/whole-files.ts';
import { DiskCopy } from './disk-copy.ts';
import { StaleCopyError } from './file-log-reader.ts';
import { decodeFileRecord, encodeFileRecord } from './file-record.ts';
import { HomeLease } from './home-lease.ts';
import { emptyHome, readHome } from './home-record.ts';
import { MemoryLogs } from './memory-logs.ts';

function cluster() {
  const clock = new VirtualClock();
  const logs = new MemoryLogs().connect();
  const newCopy = () =>
    new DiskCopy(new SimulatedDisk({ clock, random: new SeededRandom(1) }), logs, clock);
  const claim = async () =>
    HomeLease.claim(logs.home, clock, (await readHome(logs.home, clock)) ?? emptyHome('test'), {});
  const takeOver = async (copy = newCopy(), roomBytes?: () => number) => {
    const lease = await claim();
    const [disk] = await Promise.all([copy.takeOver(lease, roomBytes), clock.advance(2_200)]);
    return { lease, disk };
  };
  return { clock, logs, newCopy, claim, takeOver };
}

function store(disk: Disk, name: string, text: string): Promise<void> {
  return withFile(disk, name, true, async file => {
    await file.write(Buffer.from(text), 0);
    await file.datasync();
  });
}

test('a copy follows new prefixes, reused names and a changed superblock', async () => {
  const { takeOver, newCopy } = cluster();
  const { disk, lease } = await takeOver();
  const copy = newCopy();
  await DataDirectory.open(disk);
  await store(disk, 'flow-a-00000001.log', 'first');
  await copy.catchUp(lease.record);
  await disk.remove('flow-a-00000001.log');
  await store(disk, 'flow-a-00000001.log', 'again');
  await store(disk, 'stream-b-00000007.log', 'long'.repeat(5_000));
  const superblock = `${await readText(disk, SUPERBLOCK)}\n`;
  await writeText(disk, SUPERBLOCK, superblock);
  for (const heir of [copy, newCopy()]) {
    const next = (await takeOver(heir)).disk;
    const texts = await Promise.all((await next.list()).map(name => readText(next, name)));
    deepEqual(texts, ['again', superblock, 'long'.repeat(5_000)]);
  }
});

test('a takeover of data in an unknown format fails, and ends the lease', async () => {
  const { takeOver, newCopy, claim, clock } = cluster();
  const { disk } = await takeOver();
  const json = '{"format":999}';
  await writeText(disk, SUPERBLOCK, `${json}\n${crc32(json)}\n`);
  const lease = await claim();
  const refused = rejects(newCopy().takeOver(lease), { code: 'version' });
  await Promise.all([refused, clock.advance(2_200)]);
  equal(lease.error?.code, 'version');
});

test('the lease stays current while a large write crosses a slow link', async () => {
  async function hasLapsed(bytesPerMs: number, isPaced: boolean): Promise<boolean> {
    const clock = new VirtualClock();
    let idleAtMs = 0;
    // A request waits behind all bytes that the node has sent before it.
    const travel = (bytes = 0) => {
      idleAtMs = Math.max(clock.monotonicMs(), idleAtMs) + bytes / bytesPerMs;
      return sleep(clock, Math.floor(idleAtMs - clock.monotonicMs()));
    };
    const logs = new MemoryLogs(512 * 1024).connect({ travel });
    const files = new SimulatedDisk({ clock, random: new SeededRandom(1) });
    // On a clock that stands still, every append seems to take no time.
    const copy = new DiskCopy(files, logs, isPaced ? clock : { ...clock, monotonicMs: () => 0 });
    let [lease, isStored, lapses] = [null as HomeLease | null, false, 0];
    void (async () => {
      lease = await HomeLease.claim(logs.home, clock, emptyHome('test'), {});
      await store(await copy.takeOver(lease), 'accept-00000001.log', 'x'.repeat(600_000));
      isStored = true;
    })();
    while (!isStored) {
      await clock.advance(100);
      if (!lease!.isCurrent()) lapses += 1;
    }
    return lapses > 0;
  }
  for (const bytesPerMs of [40, 70, 100]) equal(await hasLapsed(bytesPerMs, true), false);
  equal(await hasLapsed(40, false), true, 'without pacing');
});

test('a copy that is up to date downloads no record again', async () => {
  const { takeOver, logs, clock } = cluster();
  const { disk, lease } = await takeOver();
  await store(disk, 'state-00000001.log', 'first');
  let downloads = 0;
  const counted = (prefix: string) => {
    const log = logs.of(prefix);
    const count = <T>(result: T): T => {
      downloads += [result].flat().length;
      return result;
    };
    return {
      ...log,
      last: () => log.last().then(count),
      read: (from: number) => log.read(from).then(count),
    };
  };
  const files = new SimulatedDisk({ clock, random: new SeededRandom(1) });
  const copy = new DiskCopy(files, { home: logs.home, of: counted }, clock);
  await copy.catchUp(lease.record);
  ok(downloads > 0);
  downloads = 0;
  await copy.catchUp(lease.record);
  equal(downloads, 0);
  await store(disk, 'state-00000002.log', 'second');
  await copy.catchUp(lease.record);
  equal(await readText(files, 'state-00000002.log'), 'second');
});

test('a replaced home cannot write, and a slow heir cannot shut out a later one', async () => {
  const { takeOver, newCopy, claim, clock } = cluster();
  const { disk } = await takeOver();
  await store(disk, 'state-00000001.log', 'kept');
  const slow = await claim();
  const next = newCopy().takeOver(await claim());
  await clock.settle();
  await rejects(store(disk, 'state-00000002.log', 'late'), { code: 'locked' });
  equal(disk.isCurrent(), false);
  await rejects(newCopy().takeOver(slow), { code: 'locked' });
  await clock.advance(2_200);
  await store(await next, 'state-00000003.log', 'new');
  deepEqual(await (await takeOver()).disk.list(), ['state-00000001.log', 'state-00000003.log']);
});

test('removed files are trimmed away, and missing records are never skipped', async () => {
  const { takeOver, newCopy, clock, logs } = cluster();
  const { disk, lease } = await takeOver();
  const behind = newCopy();
  for (const number of [1, 2, 3]) {
    await store(disk, `accept-0000000${number}.log`, `${number}`);
    if (number === 1) await behind.catchUp(lease.record);
    else await disk.remove(`accept-0000000${number - 1}.log`);
  }
  await clock.advance(8_000);
  const [first] = await logs.of('accept').read(1);
  ok(first.number > 3);
  await rejects(behind.catchUp(lease.record), StaleCopyError);
  deepEqual(await (await takeOver()).disk.list(), ['accept-00000003.log']);
  await logs.of('accept').trim(first.number + 1);
  await rejects(newCopy().catchUp(lease.record), {
    code: 'io',
    message: /none of the log servers/,
  });
});

test('a resumed copy drops what the logs lack, and skips a log that was trimmed past it', async () => {
  const { takeOver, newCopy, clock, logs } = cluster();
  const { disk, lease } = await takeOver();
  const old = newCopy();
  for (const name of ['accept-00000001.log', 'state-00000001.log']) await store(disk, name, 'kept');
  await old.catchUp(lease.record);
  const { files, checkpoint } = old;
  await withFile(files, 'accept-00000001.log', false, file => file.write(Buffer.from('junk'), 4));
  await store(files, 'accept-00000002.log', 'junk');
  for (const number of [2, 3]) {
    await store(disk, `state-0000000${number}.log`, `${number}`);
    await disk.remove(`state-0000000${number - 1}.log`);
  }
  await clock.advance(8_000);
  const resumed = new DiskCopy(files, logs, clock);
  await resumed.resume(checkpoint);
  await resumed.catchUp(lease.record);
  const texts = await Promise.all((await files.list()).map(name => readText(files, name)));
  deepEqual(texts.sort(), ['3', 'kept']);
  deepEqual(resumed.checkpoint, disk.checkpoint);
});

test('a new log is written although it does not answer reads yet', async () => {
  const { takeOver, logs } = cluster();
  const { of } = logs;
  const last = () => Promise.reject(new EngineError('io', 'no responders'));
  logs.of = prefix => ({ ...of(prefix), last });
  await store((await takeOver()).disk, 'accept-00000001.log', 'kept');
  logs.of = of;
  equal(await readText((await takeOver()).disk, 'accept-00000001.log'), 'kept');
});

test('without room on the log servers, only the first file of a term is granted', async () => {
  let roomBytes = 0;
  const { disk } = await cluster().takeOver(undefined, () => roomBytes);
  await (await disk.open('accept-00000001.log', true)).fill?.(4096);
  const spare = await disk.open('accept-00000002.log', true);
  await rejects(spare.fill!(4096), { code: 'ENOSPC' });
  await rejects(disk.open('flow-a-00000001.log', true), { code: 'ENOSPC' });
  roomBytes = 6 * 2 * 4096;
  await spare.fill?.(4096);
  equal(await spare.size(), 4096);
});

test('cut records, newer formats and names outside the folder are refused', () => {
  const record = (name: string) =>
    encodeFileRecord({
      term: 1,
      keepFrom: 1,
      operations: [{ kind: 2, name, at: 0, bytes: Uint8Array.of(1) }],
    });
  const good = record('state-00000001.log');
  for (let end = 21; end < good.length; end += 1)
    throws(() => decodeFileRecord(good.subarray(0, end)), { code: 'corrupt' });
  throws(() => decodeFileRecord(good.with(0, 2)), { code: 'version' });
  throws(() => decodeFileRecord(record('../state-00000001.log')), { code: 'corrupt' });
});
