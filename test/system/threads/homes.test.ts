/** The whole conformance suite and the crash test against homes on threads. */

import { equal, ok } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { systemClock, systemRandom } from '@godwit/runtime';
import { Program } from '@godwit/testkit/program';
import { crashRun } from '../../support/crash/crash-run.ts';
import { godwitVictim } from '../../support/crash/victim.ts';
import { Site } from '../../support/site.ts';
import { threadTest } from '../../support/threads.ts';

const conformance = fileURLToPath(new URL('../../../packages/conformance', import.meta.url));
const cycles = Number(process.env.CRASH_CYCLES ?? 4);

for (const type of ['mqtt', 'ws']) {
  test(`two homes pass the conformance suite over ${type}`, threadTest, async t => {
    await using site = new Site();
    const { urls } = await site.serve(`
      threads = { homes = 2, doors = 1 }
      ${type === 'mqtt' ? `storage.dataDir = "${site.dataDir}"` : ''}
      listeners = [{ port = 0, type = "${type}" }]`);
    const args = [
      `${conformance}/bin/godwit-conformance.js`,
      urls[0],
      '--quiet',
      '--concurrency=64',
      '--timeout=30',
    ];
    const { code, stdout, stderr } = await new Program(process.execPath, args).outcome;
    // The output begins with the failed cases, and ends with a long table and the counts.
    equal(code, 0, stderr + stdout.slice(0, 4000));
    t.diagnostic(stdout.trim().split('\n').at(-1)!);
  });
}

for (const counts of [[2], [1, 2, 3]]) {
  const options = { ...threadTest, timeout: cycles * 60_000 };
  test(`kills lose nothing with ${counts.join(', then ')} homes`, options, async t => {
    const victim = await godwitVictim();
    const file = join(victim.folder, 'godwit.toml');
    const settings = readFileSync(file, 'utf8');
    let lives = 0;
    const start: typeof victim.start = () => {
      writeFileSync(file, `threads.homes = ${counts[lives % counts.length]}\n${settings}`);
      lives += 1;
      return victim.start();
    };
    const seed = systemRandom.uint32();
    const result = await crashRun({
      victim: { ...victim, start },
      clock: systemClock,
      hasHomes: true,
      seed,
      cycles,
    });
    t.diagnostic(`${result.acknowledged} acknowledged, ${result.delivered} delivered`);
    ok(result.isSound && result.acknowledged > 0, `seed ${seed}\n${result.faults}`);
  });
}
