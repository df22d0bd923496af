/** Checks that the model detects faults between homes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mutants, simulate } from '@godwit/simulator';
import { plainFaults as switches } from '../src/swarm.ts';
import type { Fault } from '../src/world/life.ts';

const steps = 150;

test('the model sees it when jobs wait beside an idle worker', async () => {
  const fault: Fault = {
    config: config => ({
      ...config,
      delivery: { ...config.delivery, sharedStrategy: 'least-inflight' },
    }),
  };
  for (let seed = 1; seed <= 200; seed += 1) {
    const { faults } = await simulate({ seed, steps, fault, switches: ['workers'] });
    if (faults.some(found => /is idle for 5 s/.test(found))) return;
  }
  assert.fail('not within 200 seeds');
});

test('the model sees it when the homes ignore delivery.strictOrder', async () => {
  const fault: Fault = {
    config: config => ({ ...config, delivery: { ...config.delivery, strictOrder: false } }),
  };
  for (let seed = 1; seed <= 200; seed += 1) {
    const { faults } = await simulate({
      seed,
      steps,
      homes: 3,
      fault,
      switches: ['order', 'strict-order'],
    });
    if (faults.some(found => /saw write \d+ before/.test(found))) return;
  }
  assert.fail('not within 200 seeds');
});

/** Between homes, the topic `a/y` turns into one that no filter matches. */
const losesTopic: Fault = {
  link(stream) {
    const write = stream.write.bind(stream);
    stream.write = (bytes, done) => {
      const text = Buffer.from(bytes).toString('latin1');
      write(Buffer.from(text.replaceAll('\0\x03a/y', '\0\x03$/y'), 'latin1'), done);
    };
    return stream;
  },
};

const cases: [string, Fault, RegExp][] = [
  ['a message is lost between homes', losesTopic, /never got m\d+ on a\/y/],
  ['a group loses a message', mutants['every tenth entry is not found again'], /no member/],
  ['a message comes twice', mutants['marks are not found again'], /times|released already/],
];

for (const [name, fault, expected] of cases) {
  test(`the model sees it when ${name}`, async () => {
    for (let seed = 1; seed <= 200; seed += 1) {
      const { faults } = await simulate({ seed, steps, homes: 3, fault, switches });
      if (faults.some(found => expected.test(found))) return;
    }
    assert.fail('not within 200 seeds');
  });
}
