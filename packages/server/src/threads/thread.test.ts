import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { getEnvironmentData } from 'node:worker_threads';
import { divideMemory } from '@godwit/runtime/memory';
import { Fixture } from '@godwit/testkit/fixture';
import { Thread } from './thread.ts';

for (const [how, lastStep] of [
  ['crashes', ''],
  ['has given its part back', 'divideMemory(1);'],
]) {
  test(`the memory of a thread that ${how} leaves the total once`, async t => {
    const fixture = new Fixture(t);
    fixture.write(
      'entry.ts',
      `import { divideMemory, memoryUse } from '${import.meta.resolve('@godwit/runtime/memory')}';
      divideMemory(2);
      memoryUse();
      ${lastStep}
      throw new Error('measured');`,
    );
    divideMemory(1);
    const totalKib = getEnvironmentData('godwit.memoryUseKib') as Int32Array;
    const [before] = totalKib;
    const thread = new Thread(pathToFileURL(fixture.path('entry')), 'home-1', {}, {});
    match((await thread.ended).message, /measured/);
    equal(totalKib[0], before);
  });
}
