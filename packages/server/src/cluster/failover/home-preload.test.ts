/** Preloads that fail or are interrupted. Every home counts as large here. */
import { deepEqual, equal } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { HomeServer } from '../../home/home-server.ts';
import { TestCluster } from '../../testing/test-cluster.ts';
import { HomeTerm } from './home-term.ts';

const begun = 'preloading the data for a planned move';
const loaded = 'the data is preloaded';
const discarded = 'the preloaded data is discarded';
const failed = 'cannot preload the data, so the move takes longer';

/** Collects what the doors log about preloads, and which of them logged each line. */
function watch(t: TestContext, cluster: TestCluster) {
  t.mock.getter(HomeTerm.prototype, 'items', () => 10_000);
  const [lines, nodes]: string[][] = [[], []];
  for (const node of cluster.doors) {
    for (const level of ['info', 'warn'] as const) {
      t.mock.method(cluster.node(node).log, level, (text: string) => {
        if (!/preload/.test(text)) return;
        lines.push(text);
        nodes.push(node);
      });
    }
  }
  return { lines, nodes };
}

test('a failed preload is tried again only for the next move, and its node then takes over', async t => {
  await using cluster = await TestCluster.start();
  const { lines, nodes } = watch(t, cluster);
  const { home, doors } = cluster;
  const { mock } = t.mock.method(HomeServer.prototype, 'begin');
  mock.mockImplementationOnce(async function (this: HomeServer) {
    await this.close();
    throw new Error('a file is missing');
  });
  await cluster.api('PUT', '/drain', { node: home });
  await cluster.until(() => lines.includes(failed));
  await cluster.pass(1_000);
  await cluster.api('DELETE', `/drain?node=${home}`);
  await cluster.pass(15_000);
  deepEqual(lines.splice(0), [begun, failed]);
  await cluster.stop(home);
  await cluster.until(() => doors.includes(cluster.home));
  deepEqual(lines, [begun, loaded]);
  equal(cluster.home, nodes.at(-1));
});

test('a successor that stops closes its preloaded server, and another node takes its place', async t => {
  await using cluster = await TestCluster.start();
  const { lines, nodes } = watch(t, cluster);
  const close = t.mock.method(HomeServer.prototype, 'close');
  await cluster.api('PUT', '/drain', { node: cluster.home });
  await cluster.until(() => lines.includes(loaded));
  await cluster.stop(nodes[0]);
  equal(close.mock.callCount(), 1);
  await cluster.until(() => lines.length === 5);
  deepEqual(lines, [begun, loaded, discarded, begun, loaded]);
  equal(nodes.at(-1), cluster.doors[0]);
});
