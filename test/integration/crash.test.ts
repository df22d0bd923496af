/**
 * Kills `godwit serve` again and again under load and checks that nothing acknowledged is lost. A kill
 * cannot reveal a missing sync, so one run under strace checks that a sync precedes each
 * acknowledgement.
 */

import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock, systemRandom } from '@godwit/runtime';
import { Fixture } from '@godwit/testkit/fixture';
import { repeats } from '@godwit/testkit/internal';
import { crashRun } from '../support/crash/crash-run.ts';
import { Faults } from '../support/crash/faults.ts';
import { endless, Peer } from '../support/crash/peer.ts';
import { waitFor } from '../support/crash/strand.ts';
import { syncCalls, syncsIn } from '../support/crash/traced-syncs.ts';
import { godwitVictim } from '../support/crash/victim.ts';
import { deadlineMs, suiteMs } from '../support/inbox.ts';
import { isInstalled, skipWhereMissing } from '../support/installed.ts';

const cycles = repeats(8, 20);
const timeout = suiteMs;
const straceMissing = isInstalled('strace', '--version') ? false : 'strace is not installed';

test('killed again and again, the broker keeps its word', { timeout }, async () => {
  const seed = systemRandom.uint32();
  const result = await crashRun({ victim: await godwitVictim(), clock: systemClock, seed, cycles });
  assert.ok(result.isSound, `seed ${seed}, ${cycles} cycles\n${result.faults}`);
  assert.ok(result.acknowledged > 0 && result.delivered > result.acknowledged);
});

const strace = { timeout, skip: skipWhereMissing(straceMissing) };
test('every acknowledgement in a row has its own sync', strace, async t => {
  const fixture = new Fixture(t);
  // With -D the broker is our child, and strace its own.
  const trace = ['strace', '-D', '-f', '--seccomp-bpf', '-e', syncCalls, '-o'];
  const victim = fixture.own(await godwitVictim(folder => [...trace, join(folder, 'trace')]));
  const faults = new Faults();
  const clientId = 'one-by-one';
  const peer = new Peer({
    ...{ clientId, version: 5, expirySeconds: endless, clock: systemClock, faults, window: 1 },
  });
  const life = victim.start();
  fixture.defer(() => peer.cut());
  await peer.connect(await life.listening);
  peer.subscribe('a', 2, () => {});
  assert.ok(await waitFor(systemClock, () => peer.isIdle, deadlineMs));
  const syncs = async (): Promise<number> =>
    syncsIn(await readFile(join(victim.folder, 'trace'), 'utf8'));
  const before = await syncs();
  const messages = 40;
  for (let n = 0; n < messages; n += 1) {
    peer.publish({ topic: 'a', payload: Buffer.from(`${n}`), qos: n % 2 === 0 ? 1 : 2 });
  }
  assert.ok(await waitFor(systemClock, () => peer.isIdle, deadlineMs));
  const since = (await syncs()) - before;
  assert.ok(since >= messages, `${messages} messages one by one, ${since} syncs`);
  assert.equal(faults.total, 0, `${faults}`);
});

test('the parent of a new data folder is synced before the broker listens', strace, async t => {
  const fixture = new Fixture(t);
  const trace = ['strace', '-D', '-f', '-y', '--seccomp-bpf', '-e', 'trace=fsync', '-o'];
  const victim = fixture.own(await godwitVictim(folder => [...trace, join(folder, 'trace')]));
  const life = victim.start();
  await life.listening;
  const calls = await readFile(join(victim.folder, 'trace'), 'utf8');
  assert.ok(calls.includes(`${victim.folder}>`), calls);
});
