import { deepEqual, equal, ok } from 'node:assert/strict';
import { cpSync, existsSync } from 'node:fs';
import { test } from 'node:test';
import type { ClusterConfig } from '../../config/cluster-config.ts';
import { readConfig } from '../../config/load-config.ts';
import { rootCopiesText } from '../../installation/save-installation.ts';
import { ServerSite } from '../../testing/server-site.ts';
import { copyName } from '../copy-marker.ts';
import { noteName } from './backup-names.ts';
import { BackupProcess } from './backup-process.ts';

test('a backup has the installation, and a new setup outdates it except in a cluster', async t => {
  const site = new ServerSite(t);
  await (await site.startServer('storage.dataDir = "@/data"\n[[listeners]]\nport = 0')).close();
  cpSync(site.path('data'), site.path('node', copyName), { recursive: true });
  const file = site.write(
    'godwit.toml',
    "storage = { dataDir = '@/data', backup = { folder = '@/usb', installation = 'plain' } }",
  );
  const settings = { file, config: (await readConfig({ file })).config };
  const job = {
    folder: site.path('usb'),
    dataDir: site.path('data'),
    cluster: undefined,
    settings,
  };
  const ofNode = { ...job, dataDir: site.path('node'), cluster: {} as ClusterConfig };
  const drive = site.own(new BackupProcess(new AbortController().signal), one => one.kill());
  const outdated = async () => ({
    node: (await drive.call('list', ofNode)).isOutdated,
    single: (await drive.call('list', job)).isOutdated,
  });
  deepEqual(await outdated(), { node: true, single: true });
  const name = 'godwit-00000001-1970-01-01T000000Z';
  deepEqual(await drive.call('copy', { ...job, name, budgetBytes: 0 }), []);
  equal(existsSync(site.path('usb', name)), false);
  await drive.call('commit', { ...job, name, expired: [] });
  ok(existsSync(site.path('data', noteName)));
  deepEqual(await outdated(), { node: false, single: false });
  site.write('backup-copies.json', await rootCopiesText(file, 'plain'));
  deepEqual(await outdated(), { node: false, single: true });
});

test('a module that the broker preloads does not run in the process of the backups', async t => {
  const site = new ServerSite(t);
  const agent = site.write('agent.cjs', 'throw new Error("the port is taken")');
  const { NODE_OPTIONS = '' } = process.env;
  process.env.NODE_OPTIONS = `--require ${JSON.stringify(agent)}`;
  site.defer(() => void Object.assign(process.env, { NODE_OPTIONS }));
  site.write('usb/godwit-unfinished/log', '');
  const drive = site.own(new BackupProcess(new AbortController().signal), one => one.kill());
  await drive.call('clean', site.path('usb'));
  equal(existsSync(site.path('usb/godwit-unfinished')), false);
});
