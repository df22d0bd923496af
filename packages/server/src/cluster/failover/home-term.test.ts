import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { HomeLease } from '@godwit/storage-local/replicated';
import { heldInMemory } from '@godwit/testkit/held-in-memory';
import { TestCluster } from '../../testing/test-cluster.ts';
import { HomeTerm } from './home-term.ts';

for (const place of [0, 1, 2]) {
  test(`the node's other homes do not keep home ${place + 1} of 3 in memory after its handover`, async t => {
    const { mock } = t.mock.method(HomeTerm.prototype, 'run');
    await using cluster = new TestCluster('homes = 3');
    await cluster.add('a');
    await cluster.until(
      () => cluster.status.homes?.filter(({ state }) => state === 'serving').length === 3,
    );
    await cluster.pass(2_000);
    // A new link to the home would make the others forget the old one.
    t.mock.method(HomeLease, 'claim', () => Promise.reject(null));
    const handOver = () => {
      const term = mock.calls[place].this as HomeTerm;
      term.handOver();
      return new WeakRef(term.server!.broker.metrics);
    };
    const metrics = handOver();
    mock.resetCalls();
    await cluster.until(() => cluster.status.homes!.some(({ node }) => node === null));
    await cluster.pass(500);
    equal(await heldInMemory([metrics]), 0);
  });
}

test('a broken rule file is reported once, until the last home that has read it closes', async t => {
  const { mock } = t.mock.method(HomeTerm.prototype, 'run');
  await using cluster = new TestCluster('homes = 2\n[acl]\nmosquittoFile = "@/rules"');
  cluster.write('rules', 'topic read #');
  await cluster.add('a');
  await cluster.until(
    () => cluster.status.homes?.filter(({ state }) => state === 'serving').length === 2,
  );
  const count = () => cluster.status.problems.filter(text => /rule file/.test(text)).length;
  t.mock.method(HomeLease, 'claim', () => Promise.reject(null));
  cluster.write('rules', 'nonsense');
  await cluster.pass(2_000);
  const terms = mock.calls.map(call => call.this as HomeTerm);
  for (const { server } of terms) await cluster.wait(server!.reload());
  for (const [at, term] of terms.entries()) {
    equal(count(), 1);
    term.handOver();
    await cluster.wait(mock.calls[at].result!);
  }
  equal(count(), 0);
});
