import { deepEqual, equal, match } from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, renameSync, statSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { until, VirtualClock } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { Log } from '../log/log.ts';
import { LogFile } from './log-file.ts';

const settings = { streams: [], types: [], hasConnections: true, timeFormat: null };
const isLinux = process.platform === 'linux';

async function bench(t: TestContext) {
  const warnings: string[] = [];
  const log = new Log({ level: 'info', format: 'pretty' }, { write: line => warnings.push(line) });
  await log.open();
  const [site, clock, faults] = [new Fixture(t), new VirtualClock(), new Map<string, string>()];
  const textUpTo = async (name: string, end: string): Promise<string> => {
    await until(() => readFileSync(site.path(name), 'utf8').endsWith(end));
    return readFileSync(site.path(name), 'utf8');
  };
  return { site, clock, faults, warnings, textUpTo, file: new LogFile({ log, faults }, clock) };
}

test('lines are appended with their time, and follow a rotation', async t => {
  const { site, clock, file, textUpTo } = await bench(t);
  const second = Math.floor(clock.wallMs() / 1000);
  file.use({ ...settings, file: site.write('log', 'old\n'), timeFormat: '%s' });
  file.write(['a']);
  await clock.advance(1000);
  file.write(['b']);
  equal(await textUpTo('log', 'b\n'), `old\n${second}: a\n${second + 1}: b\n`);
  renameSync(site.path('log'), site.path('log.1'));
  file.use({ ...settings, file: site.path('log') });
  await until(() => existsSync(site.path('log')));
  file.write(['c']);
  equal(await textUpTo('log', 'c\n'), 'c\n');
  if (isLinux) equal(statSync(site.path('log')).mode & 0o777, 0o600);
});

test('a missing folder is a fault until it exists, and the lost lines are counted', async t => {
  const { site, file, faults, warnings, textUpTo } = await bench(t);
  file.use({ ...settings, file: site.path('logs/log') });
  file.write(['a', 'b']);
  match(await until(() => faults.get('log file')), /logs.log cannot be written: ENOENT/);
  mkdirSync(site.path('logs'));
  file.write(['c']);
  const text = await textUpTo('logs/log', 'c\n');
  await until(() => faults.size === 0);
  // The first two lines may still have waited when the folder was made.
  if (text === 'c\n') match(warnings[1], /lacks some lines lost=2/);
  else equal(text, 'a\nb\nc\n');
  equal(warnings.filter(line => line.includes('cannot be written')).length, 1);
});

test('a line after a full disk starts on a line of its own', { skip: !isLinux }, async t => {
  const { site, file, faults, textUpTo } = await bench(t);
  file.use({ ...settings, file: '/dev/full' });
  file.write(['a']);
  match(await until(() => faults.get('log file')), /ENOSPC/);
  file.use({ ...settings, file: site.path('log') });
  file.write(['b']);
  equal(await textUpTo('log', 'b\n'), '\nb\n');
});

test('the lines that wait for the disk are bounded', async t => {
  const { site, file, warnings } = await bench(t);
  file.use({ ...settings, file: site.path('log') });
  for (let count = 0; count < 10_000; count += 1) file.write(['x'.repeat(1024)]);
  const lost = await until(() => /lost=(\d+)/.exec(warnings.join())?.[1]);
  await until(() => statSync(site.path('log')).size === 1025 * 1025);
  deepEqual([Number(lost), warnings.length], [10_000 - 1025, 1]);
});
