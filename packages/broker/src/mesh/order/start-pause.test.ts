/** The pause of a starting home ends once, and counts as a timeout only if a publisher has waited a lease. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { leaseMs, ScriptedPeers } from '../../testing/scripted-peers.ts';
import type { BacklogMerge } from './backlog-merge.ts';
import { StartPause } from './start-pause.ts';

for (const [cause, releases, timeouts] of [
  ['the merge', 1, 0],
  ['a lease', 1, 1],
  ['a stop', 0, 0],
] as const) {
  test(`a pause that ends with ${cause} ${releases ? 'releases' : 'keeps'} the held messages`, async t => {
    const home = new ScriptedPeers();
    const { table } = home;
    table.endStart = () => {
      table.isStarting = false;
    };
    const release = t.mock.fn();
    const pause = new StartPause(table, { skipUnlinked() {} } as BacklogMerge, release);
    equal(pause.wait(), null);
    table.isStarting = true;
    const ended = pause.wait();
    if (cause === 'a stop') table.timers.stop();
    if (cause !== 'a lease') pause.end();
    await home.clock.advance(leaseMs);
    await ended;
    deepEqual([release.mock.callCount(), home.timeouts], [releases, timeouts]);
  });
}
