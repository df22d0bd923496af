import { ok } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { SlowStart } from './slow-start.ts';
import { WorkerWindow } from './worker-window.ts';

/** A connected session without a queue, which holds nothing itself. */
const session = {
  ...{ isReady: true, outlet: {}, queue: { messagesMax: 0 }, load: 0 },
  ...{ inflightMax: 1024, context: { limits: { inflightMax: 1024 } } },
};

/** Keeps a worker's window full for each phase's seconds. @returns the messages that it holds at the end */
async function heldAfter(
  parallel: number,
  ...phases: [jobMs: number, seconds: number][]
): Promise<number> {
  const clock = new VirtualClock();
  const window = new WorkerWindow(session as never, new SlowStart(clock, 600));
  let [load, running, jobMs] = [0, 0, 0];
  const fill = (): void => {
    while (load < window.room) {
      load += 1;
      window.slowStart!.beginRound(load);
    }
    for (; running < Math.min(load, parallel); running += 1) {
      clock.after(jobMs, () => {
        [load, running] = [load - 1, running - 1];
        window.acknowledged(1, load);
        fill();
      });
    }
  };
  for (const [ms, seconds] of phases) {
    jobMs = ms;
    fill();
    for (let second = 0; second < seconds; second += 1) {
      await clock.advance(1000);
      window.sample(true, load);
    }
  }
  return load;
}

const cases: [string, number, [number, number][], number, number][] = [
  ['a worker that takes 100 ms holds about a second of work', 1, [[100, 20]], 8, 15],
  ['a worker that takes 10 s holds few jobs', 1, [[10_000, 600]], 2, 4],
  ['a worker that does 100 slow jobs at once gets them', 100, [[5000, 90]], 100, 400],
  ['a fast worker gets hundreds', 1, [[2, 1]], 200, 1000],
  [
    'a worker that slows down gets fewer',
    1,
    [
      [10, 2],
      [1000, 200],
    ],
    2,
    4,
  ],
  [
    'a parallel worker whose jobs get longer recovers',
    20,
    [
      [100, 1],
      [5000, 120],
    ],
    20,
    100,
  ],
];

for (const [name, parallel, phases, min, max] of cases) {
  test(name, async () => {
    const held = await heldAfter(parallel, ...phases);
    ok(held >= min && held <= max, `it holds ${held}`);
  });
}
