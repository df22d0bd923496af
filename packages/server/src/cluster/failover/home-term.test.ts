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
