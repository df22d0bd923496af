/** The process that makes all of a schedule's calls to the backup drive. */
import { readdir } from 'node:fs/promises';
import { flushCompileCache } from 'node:module';
import { join } from 'node:path';
import { rename, rm } from '@godwit/runtime/held-files';
import { setProcessBudget } from '@godwit/runtime/memory';
import type { BackupFolder } from './data/backup/backup-folder.ts';
import { unfinishedName } from './data/backup/backup-names.ts';
import type { DriveCalls } from './data/backup/backup-process.ts';
import { copyName } from './data/copy-marker.ts';
import { readInstallationNote } from './data/installation-note.ts';
import { setupIdOf } from './installation/root-copies.ts';

let listed: BackupFolder;

// Each call imports its own modules, so that `clean` starts quickly when the broker stops.
const calls: DriveCalls = {
  async list({ folder, dataDir, cacheDir = dataDir, cluster, settings, identities }) {
    const { BackupFolder } = await import('./data/backup/backup-folder.ts');
    listed = new BackupFolder(folder, dataDir, cluster ? join(dataDir, copyName) : cacheDir);
    const backups = await listed.list(identities);
    const note = settings && (await readInstallationNote(join(folder, backups.own.at(-1) ?? '')));
    const setupId =
      settings && setupIdOf(settings.file, settings.config.storage.backup!.installation!);
    return {
      ...backups,
      hasUnfinished: (await readdir(folder)).includes(unfinishedName),
      // Each machine of a cluster has its own setup, and a failover must not replace a backup.
      isOutdated: note?.setupId !== setupId && !(cluster && note),
      leftOut: note?.leftOut ?? [],
      needs: note?.needs,
    };
  },

  async copy({ folder, name, dataDir, cacheDir = dataDir, cluster, settings, budgetBytes }) {
    const target = join(folder, unfinishedName, name);
    setProcessBudget(budgetBytes);
    if (cluster === undefined)
      await (await import('./data/backup/backup.ts')).backupStore(cacheDir, target);
    else {
      const { backUpData, MachineFolder } = await import('./cluster/index.ts');
      await backUpData(new MachineFolder(dataDir).complete(cluster), target);
    }
    if (settings === undefined) return [];
    const { saveInstallation } = await import('./installation/save-installation.ts');
    return saveInstallation(target, settings.config, settings.file, settings.sources);
  },

  async commit({ folder, name, expired }) {
    const { NodeDisk } = await import('@godwit/storage-local');
    await listed.checkUnchanged();
    await rename(join(folder, unfinishedName, name), join(folder, name));
    await (await NodeDisk.open(folder)).syncDirectory();
    await listed.remember();
    // A half-deleted backup must not keep the name of a whole one.
    for (const old of expired) await rename(join(folder, old), join(folder, unfinishedName, old));
  },

  clean: folder => rm(join(folder, unfinishedName), { recursive: true, force: true }),
};

process.on('message', ([name, argument]: [keyof DriveCalls, never]) => {
  // With NODE_COMPILE_CACHE set, Node saves compiled code at a normal exit, but this process is killed.
  calls[name](argument)
    .finally(flushCompileCache)
    .then(
      value => process.send!({ value }),
      ({ message, state, damagedFile, problems }) =>
        process.send!({
          error: { message, mismatch: state, damagedFile: damagedFile ?? problems?.[0].file },
        }),
    );
});
// A signal to the whole process group is meant for the broker, which ends this process itself.
for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM']) process.on(signal, () => {});
// An ordinary exit would wait for a call that hangs.
const end = (): boolean => process.kill(process.pid, 'SIGKILL');
process.on('disconnect', end);
if (!process.connected) end();
