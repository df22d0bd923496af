/** What the operator is told after a mistake, a loss or a long downtime. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { backupStore, restoreStore } from '@godwit/server/data';
import { Site } from '../../support/site.ts';

const storage = '[storage]\ndataDir = "@/data"\n';

/** A stopped broker with a session, a ban and an entry in its audit log. */
async function usedSite(t: TestContext): Promise<Site> {
  const site = new Site(t);
  await site.start(storage);
  await site.connect('away', { protocolVersion: 4, clean: false });
  await site.api('/api/v1/bans', 'POST', { kind: 'clientId', value: 'eve' });
  await site.stop();
  return site;
}

test('restore refuses swapped folders, but replaces a restored or served copy', async t => {
  const site = await usedSite(t);
  const [backup, restored, served] = ['backup', 'restored', 'served'].map(name => site.path(name));
  await backupStore(site.dataDir, backup);
  for (const replace of [true, false])
    await assert.rejects(restoreStore(backup, site.dataDir, replace), /data directory first/);
  await restoreStore(restored, backup, false);
  cpSync(backup, served, { recursive: true });
  await site.start('[storage]\ndataDir = "@/served"');
  await site.stop();
  for (const target of [restored, served]) await restoreStore(target, site.dataDir, true);
});

test('each start logs its downtime, and warns of a long one', async t => {
  const site = await usedSite(t);
  assert.doesNotMatch(site.log, /downtimeDaysMax/);
  const { now } = Date;
  t.mock.method(Date, 'now', () => now() + 365.5 * 86_400_000);
  await site.start(storage);
  await site.stop();
  assert.match(site.log, /storage\.downtimeDaysMax.*downtimeDays\W+365/);
  assert.match(site.log, /data directory opened.*downtimeSeconds\W+31579\d{3}/);
});
