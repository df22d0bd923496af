import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { LogServerPause } from './log-server-pause.ts';

/**
 * Each character is a second. `.`: the node is in service. In the others it is set aside, and `w`: the
 * homes write, `-`: it is cut off, `s`: the homes are silent, `q`: another log server is down too,
 * `r`: a home recovers. With `e`, the decision is due but not stored.
 */
for (const [title, seconds, isOff] of [
  ['in service', '...', false],
  ['set aside', '.w', true],
  ['back in service', 'ew.', false],
  ['about to be set aside', `e${'.'.repeat(29)}`, true],
  ['not set aside after all', `e${'.'.repeat(30)}`, false],
  ['cut off for long', `w${'-'.repeat(60)}q`, true],
  ['waiting for elections', `${'s'.repeat(14)}w${'s'.repeat(14)}`, true],
  ['cut off during an election', 'qqqsss-qqq', true],
  ['needed although the others run', 's'.repeat(15), false],
  ['waiting for a large home', 'r'.repeat(59), true],
  ['needed by a home that cannot recover', 'r'.repeat(60), false],
  ['not needed yet', 'wqqqq', true],
  ['needed between its absences', 'qqq---qq', false],
  ['making up the quorum', 'qqqqqwww', false],
  ['set aside again after it was needed', 'qqqqq.q', true],
] as const) {
  test(`the log server of a machine that is ${title} is ${isOff ? 'off' : 'on'}`, () => {
    const pause = new LogServerPause();
    const results = Array.from(seconds, sign =>
      pause.update({
        isHarmful: !'.e'.includes(sign),
        isExpected: sign === 'e',
        isConnected: sign !== '-',
        areHomesWriting: 'wr.e'.includes(sign),
        areHomesServing: sign !== 'r',
        haveOthersQuorum: !'-q'.includes(sign),
      }),
    );
    equal(results.at(-1), isOff);
  });
}
