import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { Broker } from '@godwit/broker';
import { Fixture } from '@godwit/testkit/fixture';
import type { AdminSystem } from '../../admin-system.ts';
import { remainsOf } from './remains.ts';

test("a tenant's own listener, limits and flows remain, and so do the backups", async t => {
  const broker = new Fixture(t).own(new Broker());
  broker.entrance({ mountPoint: 'a/' });
  broker.setClientLimits([{ kind: 'mountPoint', value: 'a/', connectionsMax: 0 }]);
  const storage = { dataDir: 'data', backup: { folder: '/backup', keep: 3, intervalHours: 12 } };
  const system = {
    broker,
    configuration: { shown: async () => ({ storage }) },
    flows: () => ({ list: () => [{ name: 'own', from: 'a/+' }] }),
  } as unknown as AdminSystem;
  const texts = async (mountPoint: string) =>
    (await remainsOf(mountPoint, system)).map(({ what, until }) => `${what}, until ${until}`);
  const common = await texts('ab/');
  deepEqual(
    (await texts('a/')).filter(one => !common.includes(one)),
    [
      'the listener with this mount point, and its users, until you remove them',
      'the client limits of this mount point, until you remove them',
      'messages in the flow "own" and at its target, until you delete them there, and among its dead letters',
    ],
  );
  deepEqual(
    common.at(-2),
    'the backups in /backup, until newer backups have replaced them, in about 36 hours',
  );
});
