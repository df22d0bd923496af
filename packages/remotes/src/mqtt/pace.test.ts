import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { SendingPace } from './pace.ts';

/** Each case lists how many messages the remote took before each refusal. */
for (const [cause, taken, idleMs, perSecond] of [
  ['a line that breaks before any message', [0], 0, Infinity],
  ['a line that breaks after an idle minute', [2], 60_000, Infinity],
  ['a line that breaks after two messages', [2], 0, 50],
  ['a limit of 100 a second', [100], 0, 80],
  ['a limit of 5 a second', [5, 4, 4], 0, 4],
] as const) {
  test(`${cause} leads to ${perSecond} messages a second`, async () => {
    const clock = new VirtualClock();
    const pace = new SendingPace(clock, Infinity);
    for (const count of taken) {
      for (let sent = 0; sent < count; sent += 1) pace.noteAccepted(1);
      await clock.advance(idleMs);
      pace.noteRefused(2);
      await clock.advance(pace.takeTurn());
      pace.noteAccepted(2);
    }
    const waitsMs = Array.from({ length: 101 }, () => pace.takeTurn());
    // The pace leaves 40 ms of each second for late timers.
    equal(Math.round((100 * 1040) / (waitsMs[100] - waitsMs[0])), perSecond);
  });
}
