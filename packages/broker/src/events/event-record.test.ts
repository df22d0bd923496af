import { deepEqual, equal, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { mistakes } from '../refusals/mistakes.ts';
import { type RefusalEntry, RefusalLog } from '../refusals/refusal-log.ts';
import { DepartureLog } from '../session/departure-log.ts';
import { EventRecord } from './event-record.ts';

const newLog = (clock = new VirtualClock()): RefusalLog => new RefusalLog(clock, name => name);

for (const [title, cause, addressOf] of [
  ['one address', 'bad_credentials', () => '192.0.2.9'],
  ['another cause', 'banned', (at: number) => `2001:db8::${at}`],
] as const) {
  test(`a flood of ${title} evicts only its own entries`, async () => {
    const clock = new VirtualClock();
    const log = newLog(clock);
    log.add('connect', 'bad_credentials', { clientId: 'pump', remoteAddress: '192.0.2.1' });
    for (let at = 0; at < 3000; at += 1) {
      if (at % 500 === 0) await clock.advance(1000);
      log.add('connect', cause, { clientId: `c${at}`, remoteAddress: addressOf(at) });
    }
    const ids = log.list().map(one => one.clientId);
    deepEqual([ids.length, ids[0], ...ids.slice(-2)], [1000, 'c2999', 'c2001', 'pump']);
  });
}

for (const kind of ['publish', 'drop'] as const) {
  test(`one client's flood of the kind ${kind} is counted, and hides no other client`, () => {
    const log = newLog();
    const add = (clientId: string) =>
      log.add(kind, 'not_authorized', { clientId, remoteAddress: '192.0.2.1' }, 't');
    for (let at = 0; at < 3000; at += 1) add('flood');
    add('pump');
    const counts = Object.fromEntries(log.list().map(one => [one.clientId, one.count]));
    deepEqual(counts, { flood: 3000, pump: 1 });
  });
}

test('ordinary visits cause no write, are not stored, and evict no lost connection', () => {
  const record = new EventRecord();
  const log = new DepartureLog(record);
  const left = { atMs: 1, username: null, remoteAddress: '', remotePort: 0 };
  let writes = 0;
  record.onChange = () => {
    writes += 1;
  };
  log.add({ clientId: 'pump' }, { ...left, reason: 'connection_lost' });
  for (const reason of ['normal', 'shutdown', 'moved'] as const)
    for (let at = 0; at < 400; at += 1)
      log.add({ clientId: `${reason}${at}` }, { ...left, reason });
  log.add({ clientId: 'admin/anna/1' }, { ...left, reason: 'connection_lost' });
  log.add({ clientId: 'lamp' }, { ...left, reason: 'normal' }, true);
  const next = new EventRecord();
  const restored = new DepartureLog(next);
  next.restore([record.take(false)]);
  deepEqual([writes, restored.list().map(one => one.clientId)], [1, ['lamp', 'pump']]);
  deepEqual(record.take(false).departure, []);
});

test('a long list of refused topics is cut before it is stored', () => {
  const log = newLog();
  for (let at = 0; at < 20; at += 1)
    log.add('publish', 'not_authorized', { clientId: 'a' }, `${at}`.padEnd(200));
  const [{ topics, hasMoreTopics }] = log.record.take(true).publish as RefusalEntry[];
  deepEqual([topics!.length, hasMoreTopics], [1, true]);
});

test('a star at the end of a level gets a hint, which counts as no refusal', () => {
  const log = newLog();
  for (const filter of ['a/*', '*/b', 'a/2*3', 'a/#', 'logs.*.error', 'a.b'])
    log.hintAtStar({ clientId: 'a' }, filter);
  deepEqual(
    log.list().map(one => `${one.topic} ${one.mistake}`),
    ['logs.*.error star-in-filter', '*/b star-in-filter', 'a/* star-in-filter'],
  );
  equal(log.totals().length, 0);
});

test('the reference has each mistake', () => {
  const page = readFileSync(
    new URL('../../../../docs/reference/codes.md', import.meta.url),
    'utf8',
  );
  for (const code of Object.keys(mistakes)) ok(page.includes(`| \`${code}\` |`), code);
});

test('a repeat is stored again, and joins the count of an earlier run', () => {
  const [before, after] = [newLog(), newLog()];
  const changes: boolean[] = [];
  before.record.onChange = isNew => changes.push(isNew);
  const writes = [1, 2].map(repeats => {
    for (let at = 0; at < repeats; at += 1) before.add('drop', 'expired', { clientId: 'a' });
    return structuredClone(before.record.take(false));
  });
  for (const clientId of ['a', 'b']) after.add('drop', 'expired', { clientId });
  after.record.restore(writes);
  deepEqual(changes, [true, false]);
  equal(`${after.list().map(one => one.count)}`, '1,4');
});
