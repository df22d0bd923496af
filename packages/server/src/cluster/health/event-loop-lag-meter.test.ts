import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { MachineCondition } from '../../testing/machine-condition.ts';
import { EventLoopLagMeter } from './event-loop-lag-meter.ts';

for (const [title, lagsMs, cpuMs, flags] of [
  ['a short burst', [200, 200, 200, 200], 500, ['isPunctual']],
  ['a little load', [30, 30, 30, 30, 30], 5, []],
  ['steady delays', [150, 150, 150, 150, 150], 5, ['isLate']],
  ['repeated pauses', [3000, 0, 0, 3000, 0, 0, 3000], 5, ['isLate']],
  ['a long piece of work', [0, 5000], 900, ['isPunctual', 'wasBusy']],
  ['pauses that are over', [3000, 3000, 3000, 0, 0, 0, 0, 0, 0, 0, 0], 5, ['isPunctual']],
] as const) {
  test(`the pace after ${title}`, async () => {
    const clock = new VirtualClock();
    const machine = new MachineCondition(clock);
    const meter = new EventLoopLagMeter(machine.clock, () => (clock.monotonicMs() * cpuMs) / 1000);
    for (const lagMs of lagsMs) {
      machine.timerLagMs = lagMs;
      await Promise.all([
        meter.sleep(1000, new AbortController().signal),
        clock.advance(1000 + lagMs),
      ]);
    }
    const raised = Object.entries(meter.pace).flatMap(([name, value]) =>
      value === true ? name : [],
    );
    deepEqual([raised, meter.pace.cpuMs], [flags, cpuMs]);
  });
}

test('CPU time from more than ten seconds ago does not count', async () => {
  const clock = new VirtualClock();
  let usedMs = 0;
  const meter = new EventLoopLagMeter(clock, () => usedMs);
  usedMs = 900;
  for (let second = 0; second < 11; second += 1)
    await Promise.all([meter.sleep(1000, new AbortController().signal), clock.advance(1000)]);
  deepEqual(meter.pace.cpuMs, 0);
});

test('a loop with short pauses is found late after some seconds, and not after five pauses', async () => {
  const clock = new VirtualClock();
  const machine = Object.assign(new MachineCondition(clock), { timerLagMs: 400 });
  const meter = new EventLoopLagMeter(machine.clock, () => 0);
  let passedMs = 0;
  for (; !meter.pace.isLate && passedMs < 60_000; passedMs += 500)
    await Promise.all([meter.sleep(100), clock.advance(500)]);
  deepEqual(passedMs, 7_500);
});
