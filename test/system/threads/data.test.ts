/** One data directory under a changing number of homes, and the `store` commands on it. */

import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict';
import { readdirSync, renameSync, watch } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadConfig, Server } from '@godwit/server';
import {
  backupStore,
  compactStore,
  exportStore,
  inspectStore,
  repairStore,
  restoreStore,
} from '@godwit/server/data';
import { Fixture } from '@godwit/testkit/fixture';
import { launcher } from '@godwit/testkit/internal';
import { mqttJs } from '../../support/mqtt-js.ts';
import { Site } from '../../support/site.ts';
import { payloadsOf, threadTest } from '../../support/threads.ts';

const ids = Array.from({ length: 12 }, (_, n) => `device-${n}`).sort();

/** Starts a broker, and kills it when it has replaced its share map `writes` times, or listens. */
async function killWhileMoving(site: Site, homes: number, writes: number): Promise<void> {
  const args = ['serve', '-c', join(site.folder, 'godwit.toml'), `--set=threads.homes=${homes}`];
  const written = Promise.withResolvers<void>();
  let seen = 0;
  const watcher = watch(site.dataDir, (_event, name) => {
    if (name === 'homes.json') seen += 1;
    if (seen === writes) written.resolve();
  });
  await using fixture = new Fixture();
  fixture.own(watcher);
  const broker = fixture.spawn(process.execPath, [launcher, ...args]);
  await Promise.race([written.promise, broker.line(/listening on/)]);
}

test('data under a changing number of homes', { ...threadTest, timeout: 600_000 }, async t => {
  await using site = new Site();
  const { dataDir } = site;
  const backup = join(site.folder, 'backup');
  let url = '';
  const start = async (homes: number): Promise<void> => {
    const server = await site.serve(`
      threads.homes = ${homes}
      storage.dataDir = "${dataDir}"
      admin.port = 0
      listeners = [{ port = 0 }]
      flows = [{ name = "copy", from = "in", to = "out" }]`);
    [url] = server.urls;
  };
  const open = (clientId: string, filters: string[] = []) =>
    mqttJs.open(+new URL(url).port, { version: 5, clientId, clean: false, filters, qos: 2 });
  const publish = async (payload: string): Promise<unknown> =>
    (await site.connectTo(url, { clientId: 'editor' })).publishAsync('news', payload, { qos: 2 });
  const expectAll = async (queued: readonly string[]): Promise<void> => {
    await publish('end');
    for (const id of ids) {
      await using client = await open(id);
      const payloads = (await client.take(queued.length + 1)).map(({ payload }) => `${payload}`);
      deepEqual(payloads, [...queued, 'end'], id);
    }
    const retained = await payloadsOf(await site.connectTo(url), 'state/#');
    deepEqual((await retained.take(ids.length)).sort(), ids);
  };
  await start(1);
  for (const id of ids) {
    await using client = await open(id, ['news']);
    await client.publish({ topic: `state/${id}`, payload: id, qos: 1, retain: true });
  }
  await site.api('/api/v1/bans', 'POST', { kind: 'username', value: 'eve' });
  await publish('one');

  await t.test('two homes keep the bans, and the flows go on for both', async () => {
    await start(2);
    await publish('two');
    await backupStore(dataDir, backup);
    const copied = await payloadsOf(await site.connectTo(url), 'out');
    for (const clientId of ids.map(id => `other-${id}`)) {
      await rejects(site.connectTo(url, { clientId, username: 'eve' }), { code: 0x8a });
      await (await site.connectTo(url, { clientId })).publishAsync('in', clientId, { qos: 1 });
      deepEqual(await copied.take(1), [clientId]);
    }
  });

  await t.test('nothing opens only a part of the data', async () => {
    await site.stop();
    await rejects(
      exportStore(dataDir, () => {}),
      /divided among homes/,
    );
    const { session, flow, retained, ban } = (await inspectStore(dataDir, 0)).counts;
    deepEqual([session, flow, retained, ban], [ids.length, 1, ids.length, 1]);
    await rejects(inspectStore(join(dataDir, 'home-1'), 0), /only one home's part/);
    await rejects(Server.start(await loadConfig({ dataDir }), { write() {} }), /divided/);
    for (const name of ['home-1', 'homes.json', 'godwit.json']) {
      renameSync(join(dataDir, name), join(site.folder, name));
      await rejects(start(1), new RegExp(name));
      renameSync(join(site.folder, name), join(dataDir, name));
    }
  });

  await t.test('three homes and then one have everything, despite kills on the way', async () => {
    await compactStore(dataDir);
    for (const writes of [1, 2, 4]) await killWhileMoving(site, 3, writes);
    await start(3);
    match(`${readdirSync(dataDir)}`, /home-1,home-2/);
    await publish('three');
    await site.stop();
    for (const [homes, writes] of [
      [1, 4],
      [2, 3],
      [1, 6],
    ])
      await killWhileMoving(site, homes, writes);
    await start(1);
    doesNotMatch(`${readdirSync(dataDir)}`, /home/);
    await expectAll(['one', 'two', 'three']);
    await site.stop();
    equal((await inspectStore(dataDir, 0)).counts.session, ids.length);
  });

  await t.test('the backup of two running homes has both, also after a repair', async () => {
    await restoreStore(dataDir, backup, true);
    const restored = join(site.folder, 'restored');
    renameSync(dataDir, restored);
    deepEqual((await repairStore(restored, dataDir)).lost, []);
    await start(2);
    await expectAll(['one', 'two']);
  });
});
