import { deepEqual, equal, ok } from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { sleep, systemClock } from '@godwit/runtime';
import { until, VirtualClock } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { DiskCheck, diskOf } from './disk-check.ts';
import { isAlmostFull, neededRoom } from './disk-room.ts';

test('the check of a real disk leaves no file, not even that of a crashed process', async t => {
  const fixture = new Fixture(t);
  fixture.write('disk-check', '');
  const [check, stopping] = [
    new DiskCheck(diskOf(fixture.folder), systemClock),
    new AbortController(),
  ];
  const running = check.run(stopping.signal);
  await until(() => check.syncsMs.length > 0 || check.error);
  stopping.abort();
  await running;
  deepEqual([check.error, readdirSync(fixture.folder)], [undefined, []]);
  ok(check.space!.freeBytes > 0);
});

test('the check tells a slow, failing or hung disk from a busy process', async () => {
  const [clock, stopping] = [new VirtualClock(), new AbortController()];
  const state = { busyMs: 0, syncMs: 0, code: '', openFiles: 0 };
  const file = {
    write: () => (state.code ? Promise.reject({ code: state.code }) : Promise.resolve()),
    size: async () => (state.busyMs > 0 ? sleep(clock, state.busyMs).then(() => 0) : 0),
    datasync: () => sleep(clock, state.busyMs + state.syncMs, stopping.signal),
    close: async () => void state.openFiles--,
  };
  const open = async () => {
    state.openFiles += 1;
    return file;
  };
  const check = new DiskCheck(
    { open, space: async () => ({ freeBytes: 0, totalBytes: 0 }) },
    clock,
  );
  const running = check.run(stopping.signal);
  const after = async (changes: Partial<typeof state>) => {
    Object.assign(state, changes);
    await clock.advance(15_000);
    return check.error ?? check.syncsMs[0];
  };
  equal(await after({ syncMs: 400 }), 400);
  deepEqual([await after({ code: 'EROFS' }), state.openFiles], ['EROFS', 0]);
  equal(await after({ code: '', syncMs: 0, busyMs: 1_900 }), 0);
  for (let second = 0; second < 6; second += 1) {
    await clock.advance(1_000);
    equal(check.syncsMs[0], 0);
  }
  ok(Number(await after({ syncMs: 1e6 })) > 5_000);
  stopping.abort();
  await running;
  deepEqual([check.space, state.openFiles], [undefined, 0]);
});

for (const hung of ['space', 'open', 'write', 'size', 'datasync']) {
  test(`a disk whose first call of ${hung} hangs has a symptom`, async () => {
    const clock = new VirtualClock();
    const call = (name: string) => () => new Promise(done => name === hung || done(disk));
    const disk: object = Object.fromEntries(
      ['space', 'open', 'write', 'size', 'datasync'].map(name => [name, call(name)]),
    );
    const check = new DiskCheck(disk as never, clock);
    void check.run(new AbortController().signal);
    await clock.advance(2_000);
    deepEqual(check.syncsMs, []);
    await clock.advance(3_000);
    deepEqual(check.syncsMs, [5_000]);
  });
}

test('a machine warns well before the homes lack room, but not of a disk that is half empty', () => {
  for (const [totalGb, freeGb, roomGb, isLow] of [
    [20, 4.9, 9, true],
    [20, 5.1, 9, false],
    [1000, 10, 9, false],
    [2, 1.1, 9, false],
    [20, 10, 1.2, true],
  ] as const) {
    const space = { totalBytes: totalGb * 1e9, freeBytes: freeGb * 1e9 };
    equal(isAlmostFull(space, roomGb * 1e9, 1e9), isLow, `${freeGb} of ${totalGb} GB`);
  }
});

test('the homes need 400 MB each, but at most a third of a small log server', () =>
  deepEqual([neededRoom(3, 9e9), neededRoom(3, 1.2e9)], [1.2e9, 4e8]));
