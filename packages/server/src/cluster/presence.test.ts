import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { TestCluster } from '../testing/test-cluster.ts';

test('after a takeover, the presence records agree with the connections', async () => {
  await using cluster = await TestCluster.start('homes = 2\nwillGraceSeconds = 5\n[presence]\n');
  await cluster.until(() => cluster.status.homes?.every(({ shares }) => shares === 512));
  await cluster.healthy();
  const [victim, [door]] = [cluster.home, cluster.doors];
  const ids = ['ant', 'bee', 'cat', 'dog', 'eel', 'fox', 'gnu', 'hen'];
  const watch = () => cluster.connect(door, 'watcher', { isStored: true, filter: '$presence/#' });
  const before = await watch();
  for (const id of ids) await cluster.connect(victim, id);
  await cluster.pass(1000);
  await cluster.kill(victim);
  const back = ids.slice(0, 4);
  for (const id of back) await cluster.connect(door, id);
  const after = await watch();
  await cluster.pass(30_000);
  const records = [...before.received, ...after.received].map(line =>
    JSON.parse(line.slice(line.indexOf(' '))),
  );
  deepEqual(
    ids.filter(id => records.findLast(({ clientid }) => clientid === id).online),
    back,
  );
});
