import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import childProcess from 'node:child_process';
import { EventEmitter } from 'node:events';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { VirtualClock } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import type { Json } from '../../testing/call-api.ts';
import { replaceBuiltin } from '../../testing/replace-builtin.ts';
import { BackupProcess, type DriveCalls } from './backup-process.ts';
import { BackupSchedule } from './backup-schedule.ts';

const minuteMs = 60_000;
const today = 'godwit-00000001-1970-01-01T000000Z';
const hang = () => new Promise(() => {});
const fail = (fields = {}) => Promise.reject({ message: 'it broke', ...fields });

/** A child process that notes the handles which would keep the broker from exiting. */
class Child extends EventEmitter {
  readonly pid = 1;
  readonly handles = new Set(['alive', 'process', 'channel']);
  readonly stdout = new PassThrough();
  readonly channel = { unref: () => this.handles.delete('channel') };
  readonly unref = () => this.handles.delete('process');

  kill(signal: string): void {
    this.handles.delete('alive');
    this.emit('exit', null, signal);
  }
}

/** A scripted backup drive, in the place of `ls` and of the backup's process. */
class Drive extends Fixture {
  readonly clock = new VirtualClock(0);
  readonly calls: string[] = [];
  readonly errors: string[] = [];
  readonly children: Child[] = [];
  readonly backups: string[] = [];
  isHanging = false;
  listing = {};
  readonly answers: Record<keyof DriveCalls, (job: Json) => unknown> = {
    list: () => ({ all: [...this.backups], own: [...this.backups], leftOut: [], ...this.listing }),
    copy: () => [],
    commit: ({ name }) => this.backups.push(name),
    clean() {},
  };

  constructor(t: TestContext) {
    super(t);
    t.mock.method(systemClock, 'after', this.clock.after.bind(this.clock));
    replaceBuiltin(this, childProcess, { fork: () => this.#fork(), spawn: () => this.#ls() });
  }

  get openHandles(): string[] {
    return this.children.flatMap(({ handles, stdout }) => [
      ...handles,
      ...(stdout.destroyed ? [] : ['stdout']),
    ]);
  }

  schedule(source = {}): BackupSchedule {
    return new BackupSchedule(
      { folder: this.path('usb'), keep: 2, intervalHours: 24 },
      { dataDir: this.folder, cluster: undefined, ...source },
      this.clock,
      { info() {}, error: (...record) => void this.errors.push(JSON.stringify(record)) },
    );
  }

  async callsWithin(ms: number): Promise<string> {
    await this.clock.advance(ms);
    return this.calls.splice(0).join(' ');
  }

  #fork(): Child {
    const child = new Child();
    this.children.push(child);
    const send = ([name, job]: [keyof DriveCalls, Json]): void => {
      this.calls.push(name);
      Promise.resolve(this.answers[name](job)).then(
        value => child.emit('message', { value }),
        error => child.emit('message', { error }),
      );
    };
    return Object.assign(child, { send });
  }

  #ls(): Child {
    const child = new Child();
    if (this.isHanging) this.children.push(child);
    else
      queueMicrotask(() => {
        child.stdout.emit('data', this.backups.join());
        child.emit('close', 0);
      });
    return child;
  }
}

test('an outdated backup is replaced once, and a deleted one within a minute', async t => {
  const drive = new Drive(t);
  drive.backups.push(today);
  drive.listing = { isOutdated: true };
  drive.schedule();
  equal(await drive.callsWithin(5 * minuteMs), 'list clean copy commit clean list');
  drive.backups.length = 0;
  equal(await drive.callsWithin(minuteMs), 'list clean copy commit clean');
  deepEqual([drive.openHandles, drive.errors], [[], []]);
});

test('the time of a backup and the files that it lacks are reported, also after a restart', async t => {
  const drive = new Drive(t);
  drive.answers.copy = () => ['key.pem'];
  drive.clock.setWallMs(minuteMs);
  for (const leftOut of [[], ['key.pem']]) {
    drive.listing = { leftOut };
    const schedule = drive.schedule();
    equal(schedule.facts!.verifiedAtMs, undefined);
    await drive.clock.advance(1);
    await schedule.close();
    deepEqual([schedule.facts!.leftOut, schedule.facts!.verifiedAtMs], [['key.pem'], minuteMs]);
  }
  match(drive.errors.join(), /lacks some files.*key\.pem/);
});

test('an empty folder is reported during the first copy', async t => {
  const drive = new Drive(t);
  drive.answers.copy = hang;
  const schedule = drive.schedule();
  equal(await drive.callsWithin(1), 'list clean copy');
  equal(schedule.facts!.verifiedAtMs, 0);
});

test('a drive that hangs from the start counts as empty once a backup is overdue', async t => {
  const drive = new Drive(t);
  drive.isHanging = true;
  const schedule = drive.schedule();
  await drive.clock.advance(359 * minuteMs);
  equal(schedule.facts!.verifiedAtMs, undefined);
  await drive.clock.advance(2 * minuteMs);
  equal(schedule.facts!.verifiedAtMs, 0);
});

test('a missing disk is logged once, and listed again only every 15 minutes', async t => {
  const drive = new Drive(t);
  await drive.clock.advance(60 * minuteMs);
  drive.answers.list = () => fail({ mismatch: 'missing' });
  const schedule = drive.schedule();
  equal(await drive.callsWithin(14 * minuteMs), 'list');
  equal(await drive.callsWithin(2 * minuteMs), 'list');
  deepEqual([schedule.facts!.mismatch, drive.errors.length], ['missing', 1]);
  equal(schedule.facts!.verifiedAtMs, 0);
});

test('an interrupted backup is repeated after 15 minutes, and a failed one is deleted', async t => {
  const drive = new Drive(t);
  drive.listing = { hasUnfinished: true };
  drive.answers.copy = () => fail();
  const schedule = drive.schedule();
  equal(await drive.callsWithin(14 * minuteMs), 'list');
  equal(await drive.callsWithin(2 * minuteMs), 'list clean copy clean');
  deepEqual([schedule.facts!.error, schedule.facts!.isDataDamaged], ['it broke', false]);
});

test('a disk that was unmounted during a backup is tried again after a minute', async t => {
  const drive = new Drive(t);
  drive.answers.commit = () => fail({ mismatch: 'missing' });
  drive.schedule();
  await drive.callsWithin(1);
  match(await drive.callsWithin(minuteMs), /copy/);
});

for (const [what, files, isSetAside, calls] of [
  ['begins again after each file that is set aside', ['a', 'b'], true, 'copy copy copy commit'],
  ['fails if a file stays damaged', ['a', 'a'], true, 'copy copy'],
  ['fails if a file cannot be set aside', ['a'], false, 'copy'],
] as const) {
  test(`a backup of damaged streams ${what}`, async t => {
    const drive = new Drive(t);
    const damaged = [...files];
    drive.answers.copy = () => (damaged.length > 0 ? fail({ damagedFile: damaged.shift() }) : []);
    drive.schedule({ streams: { setDamageAside: () => isSetAside } });
    equal(await drive.callsWithin(1), `list clean ${calls} clean`);
  });
}

for (const [step, calls] of [
  ['ls', ''],
  ['list', 'list'],
  ['copy', 'list clean copy clean'],
  ['clean', 'list clean clean'],
] as const) {
  test(`a drive that hangs in ${step} does not keep the broker from exiting`, async t => {
    const drive = new Drive(t);
    if (step === 'ls') drive.isHanging = true;
    else drive.answers[step] = hang;
    const schedule = drive.schedule();
    await drive.clock.advance(1);
    const closing = schedule.close();
    equal(await drive.callsWithin(step === 'clean' ? 5_000 : 1), calls);
    deepEqual([drive.openHandles, drive.clock.timerCount, drive.errors], [[], 0, []]);
    await closing;
  });
}

test('a call fails with the cause when its process dies', async t => {
  const drive = new Drive(t);
  drive.answers.clean = hang;
  const call = new BackupProcess(new AbortController().signal).call('clean', 'usb');
  const [child] = drive.children;
  child.kill('SIGABRT');
  await rejects(call, /ended with SIGABRT/);
  equal(child.listenerCount('message'), 0);
  // Node reports a failed kill as an event, which must not end the broker.
  child.emit('error', new Error('EPERM'));
});
