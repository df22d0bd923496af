/** The trials of a cluster that are short enough for every run; `main.ts` runs the others. */
import { equal } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { runIsolated } from './isolated.ts';
import { trialProgram } from './trials.ts';

/** These trials keep a load running or start many threads, so they take turns. */
const busy = ['homes-kill-and-resize', 'each-kill', 'init-and-join'];
/** These trials mostly wait for elections and leases. */
const waiting = [
  'homes-clients-and-flows',
  'log-contract',
  'move-in-and-out',
  'refusals',
  'doors',
  'no-quorum',
  'lost-logs',
  'hanging-disk',
  'handover-of-mosquitto-sub',
];
const skip = process.platform !== 'linux' && 'network namespaces need Linux';

function declareTrials(names: readonly string[]): void {
  for (const name of names) {
    test(name, async () => {
      const output: string[] = [];
      equal(await runIsolated(trialProgram, [name], text => output.push(text)), 0, output.join(''));
    });
  }
}

suite('a cluster of three machines', { concurrency: true, skip }, () => {
  suite('busy', { concurrency: 1 }, () => declareTrials(busy));
  suite('waiting', { concurrency: 2 }, () => declareTrials(waiting));
});
