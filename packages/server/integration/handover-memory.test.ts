/** This test counts all brokers in the heap, so it needs a process of its own. */
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { queryObjects } from 'node:v8';
import { Broker } from '@godwit/broker';
import { TestCluster } from '../src/testing/test-cluster.ts';

test('a node keeps nothing of a home that it has handed over', async () => {
  await using cluster = await TestCluster.start('homes = 3\nrebalanceSeconds = 1\n[presence]\n');
  await cluster.until(() => new Set(cluster.status.homes?.map(({ node }) => node)).size === 3);
  await cluster.healthy();
  const victim = cluster.home;
  await cluster.stop(victim);
  await cluster.connect(cluster.names[0], 'device', { isStored: true, filter: 'news' });
  await cluster.add(victim);
  await cluster.until(() => cluster.status.homes?.some(({ node }) => node === victim));
  await cluster.healthy();
  await cluster.pass(5000);
  // The count follows a full collection.
  equal(queryObjects(Broker, { format: 'count' }), 3);
});
