import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { TestCluster } from '../../testing/test-cluster.ts';

async function withTwoHomes(cluster: TestCluster): Promise<void> {
  await cluster.api('PUT', '/cluster/homes', { count: 2 });
  await cluster.until(() => cluster.status.homes?.every(({ shares }) => shares === 512));
  await cluster.healthy();
}

test('a node at rest reads a log less than once in two seconds', async () => {
  await using cluster = await TestCluster.start();
  await withTwoHomes(cluster);
  await cluster.pass(5000);
  cluster.reads = 0;
  await cluster.pass(12_000);
  ok(cluster.reads <= 3 * 6, `three nodes made ${cluster.reads} reads in 12 s`);
});

for (const losesNews of [false, true]) {
  const news = losesNews ? 'without any announcement' : 'by announcements';
  test(`nodes follow a resize, new data and a death ${news}`, async () => {
    await using cluster = await TestCluster.start();
    cluster.losesNews = losesNews;
    await withTwoHomes(cluster);
    const { home, doors } = cluster;
    (await cluster.connect(home, 'reader', { isStored: true, filter: 'news' })).destroy();
    const writer = await cluster.connect(doors[0], 'writer');
    writer.publish('news', 'kept');
    await cluster.until(() => writer.acknowledged === 1);
    await cluster.pass(5000);
    deepEqual(
      cluster.status.nodes.map(({ lagRecords }) => lagRecords),
      [0, 0, 0],
    );
    const diedMs = cluster.clock.monotonicMs();
    await cluster.kill(home);
    await cluster.until(() => doors.includes(cluster.home));
    const tookMs = cluster.clock.monotonicMs() - diedMs;
    ok(tookMs <= 5000, `the takeover came after ${tookMs} ms of virtual time`);
    const reader = await cluster.connect(doors[0], 'reader', { isStored: true });
    await cluster.until(() => reader.received.length > 0);
    deepEqual(reader.received, ['news kept']);
  });
}

test('an empty replica without a leader is not taken for lost logs', async t => {
  await using cluster = new TestCluster();
  let isCutOff = false;
  await cluster.add('a');
  await cluster.add('b', {
    connect(inbox) {
      const logs = cluster.logs.connect({ losesNews: () => isCutOff }, inbox);
      const homeLogs = logs.ofHome('0');
      const { last, isWritable } = homeLogs.home;
      t.mock.method(homeLogs.home, 'last', async () => (isCutOff ? null : last()));
      t.mock.method(homeLogs.home, 'isWritable', async () => !isCutOff && isWritable());
      return Object.assign(logs, { ofHome: () => homeLogs });
    },
  });
  await cluster.healthy();
  isCutOff = true;
  const codes = () =>
    cluster
      .node('b')
      .status()
      .alarms!.map(({ code }) => code);
  await cluster.until(() => codes().includes('no-quorum'));
  deepEqual(
    [codes().includes('logs-lost'), cluster.node('b').status().home],
    [false, cluster.home],
  );
});

test('a node that seems cut off claims no home until it has been in touch for 3 s', async () => {
  await using cluster = await TestCluster.start();
  const {
    home,
    doors: [lonely, other],
  } = cluster;
  for (const name of [home, other])
    Object.assign(cluster.condition(name), { isPaused: true, isUnplugged: () => true });
  cluster.condition(lonely).isLate = server => server !== 'one';
  const hasClaimed = (): boolean => cluster.node(lonely).status().home === lonely;
  await cluster.pass(7_000);
  cluster.condition(lonely).mend();
  await cluster.pass(2_500);
  const early = hasClaimed();
  await cluster.pass(2_000);
  const late = hasClaimed();
  for (const name of [home, other]) cluster.condition(name).mend();
  deepEqual([early, late], [false, true]);
});
