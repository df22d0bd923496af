import { deepEqual, equal, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { TestCluster } from '../testing/test-cluster.ts';

const readers = ['ant', 'bee', 'cat', 'dog', 'eel', 'fox'];

/** Leaves one acknowledged message in the queue of each reader. */
async function fillQueues(cluster: TestCluster, node: string): Promise<void> {
  for (const id of readers) {
    (await cluster.connect(node, id, { isStored: true, filter: 'news' })).destroy();
  }
  const writer = await cluster.connect(node, 'writer');
  writer.publish('news', 'kept');
  await cluster.until(() => writer.acknowledged === 1);
}

async function expectQueues(cluster: TestCluster, node: string): Promise<void> {
  for (const id of readers) {
    const reader = await cluster.connect(node, id, { isStored: true });
    await cluster.until(() => reader.received.length > 0);
    deepEqual(reader.received, ['news kept']);
  }
}

test('sessions and queues survive the death of the home, and then a handover', async () => {
  await using cluster = await TestCluster.start();
  const { home, doors } = cluster;
  await fillQueues(cluster, doors[0]);
  await cluster.kill(home);
  await cluster.until(() => cluster.status.problems.includes(`node ${home} is down`));
  await cluster.add(home);
  await cluster.healthy();
  notEqual(cluster.home, home);
  await cluster.stop(cluster.home);
  await expectQueues(cluster, home);
});

test('a drain empties one node and keeps it closed, also after a takeover', async () => {
  await using cluster = await TestCluster.start();
  const [drained, other] = cluster.doors;
  const leaving = await cluster.connect(drained, 'leaving');
  const staying = await cluster.connect(other, 'staying');
  await cluster.api('PUT', '/drain', { node: drained });
  await cluster.until(() => leaving.isClosed && cluster.node(drained).urls.length === 0);
  equal(staying.isClosed, false);
  await cluster.kill(cluster.home);
  await cluster.connect(other, 'staying');
  await cluster.until(() => cluster.home === other);
  deepEqual(cluster.node(drained).urls, []);
  await cluster.api('DELETE', `/drain?node=${drained}`);
  await cluster.connect(drained, 'leaving');
});

test('a cluster grows to two homes and shrinks again with its queues', async () => {
  await using cluster = await TestCluster.start();
  await fillQueues(cluster, 'a');
  await cluster.api('PUT', '/cluster/homes', { count: 2 });
  await cluster.until(() => cluster.status.homes?.every(({ shares }) => shares === 512));
  await cluster.healthy();
  ok(cluster.logs.homeKeys.length === 2);
  await cluster.api('PUT', '/cluster/homes', { count: 1 });
  await cluster.until(() => cluster.logs.homeKeys.length === 1);
  await expectQueues(cluster, 'b');
});
