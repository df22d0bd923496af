import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { TestCluster } from '../../testing/test-cluster.ts';
import { CopyFolder } from './copy-folder.ts';

test('a copy that cannot be opened raises an alarm and is retried, while the node goes on', async t => {
  await using cluster = new TestCluster('homes = 2');
  await cluster.add('a');
  const { open } = CopyFolder.prototype;
  const { mock } = t.mock.method(CopyFolder.prototype, 'open');
  mock.mockImplementationOnce(async function (this: CopyFolder) {
    await open.call(this);
    throw new Error('EMFILE');
  });
  let failure: Error | null = null;
  void cluster.node('a').failed.then(error => (failure = error));
  const hasAlarm = (): boolean => cluster.status.problems.join().includes('EMFILE');
  await cluster.until(() => failure ?? hasAlarm());
  equal(failure, null);
  await cluster.until(() => cluster.status.homes![1].state === 'serving' && !hasAlarm());
});
