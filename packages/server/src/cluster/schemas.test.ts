import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { TestCluster } from '../testing/test-cluster.ts';

test('a stored schema and the certificates of births outlast a takeover', async () => {
  await using cluster = await TestCluster.start('[sparkplug]\naware = true\n');
  await cluster.healthy();
  const [door] = cluster.doors;
  const publish = (topic: string, payload: string) =>
    cluster.api('POST', '/messages', { topic, payload, qos: 1 });
  await cluster.api('PUT', '/schemas/level', { filter: 'tank/+', schema: '{"type":"number"}' });
  await publish('spBv1.0/G/NBIRTH/N', 'birth');
  await cluster.kill(cluster.home);
  const host = await cluster.connect(door, 'host', { filter: '$sparkplug/#' });
  await cluster.until(() => host.received.length > 0);
  deepEqual(host.received, ['$sparkplug/certificates/spBv1.0/G/NBIRTH/N birth']);
  await rejects(publish('tank/1', '"full"'), /400 .*schema level: must be number/);
  await publish('tank/1', '7');
});
