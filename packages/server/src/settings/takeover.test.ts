/** Stored settings in a cluster whose first home is taken over. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { TestCluster } from '../testing/test-cluster.ts';

test('a rule that denies holds on every node, also after a takeover', async () => {
  await using cluster = await TestCluster.start('homes = 2\n[acl]\nstore = true\n');
  const everything = { rules: [{ allow: ['publish', 'subscribe'], topics: '#' }] };
  await cluster.api('PUT', '/rule-sets/open', everything);
  await cluster.api('PUT', '/flows/copy', { from: 'a/#', to: 'copy' });
  const lock = { rules: [{ deny: 'publish', topics: 'a/lock' }] };
  equal((await cluster.api('PUT', '/rule-sets/lock', lock)).missingHomes, undefined);
  const expectLocked = async (): Promise<void> => {
    const reader = await cluster.connect(cluster.names[0], 'reader', { filter: 'copy' });
    const senders = cluster.names.flatMap(node => [1, 2, 3].map(at => [node, `${node}${at}`]));
    for (const [node, clientId] of senders) {
      const sender = await cluster.connect(node, clientId);
      sender.publish('a/lock', 'forbidden');
      sender.publish('a/lamp', clientId);
    }
    await cluster.until(() => senders.every(([, id]) => reader.received.includes(`copy ${id}`)));
    deepEqual(
      reader.received.filter(line => line.includes('forbidden')),
      [],
    );
  };
  await expectLocked();
  const dead = cluster.home;
  await cluster.kill(dead);
  await cluster.until(() => ![dead, null].includes(cluster.status.home));
  await expectLocked();
  equal((await cluster.api('GET', '/settings')).items.length, 3);
});
