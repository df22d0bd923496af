/** Backup, restore and repair. Each fills its target as a whole and leaves its source unchanged. */
import { lchown, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ArchiveWriter, readArchive, readStreamArchive, type ShareMap } from '@godwit/broker';
import type { Engine } from '@godwit/storage';
import { type CopiedData, copyData, salvageData } from '@godwit/storage-local';
import { fillFolder, openDisk, withEngine } from './data-folder.ts';
import { homeFolders, mapName, readShareMap } from './home-folders.ts';
import { verifyStore } from './store.ts';

/** Lists the sizes of a backup's logs. A log that was cut short in transit would look whole. */
const manifestName = 'backup.json';

export interface RepairReport {
  /** The number of saved records, by kind. */
  readonly saved: Record<string, number>;
  readonly lost: string[];
}

/** Copies the data of a running or stopped broker into the new folder `target`. */
export async function backupStore(
  source: string,
  target: string,
  earlier?: string,
): Promise<CopiedData> {
  await openDisk(source);
  if (earlier !== undefined) await openDisk(earlier);
  let copied!: CopiedData;
  await fillFolder(target, false, async staging => {
    copied = await copyHomes(source, staging, earlier);
    await verifyStore(staging);
    await writeFile(join(staging, manifestName), JSON.stringify(await logSizes(staging)), {
      flush: true,
    });
  });
  return copied;
}

/** Checks a backup and makes it the data of `target`. The files go to the owner of that folder. */
export async function restoreStore(
  target: string,
  backup: string,
  replace: boolean,
): Promise<void> {
  const manifest = await readFile(join(backup, manifestName), 'utf8').catch((cause: Error) => {
    throw new Error(`${backup} is not a readable backup: ${cause.message}`, { cause });
  });
  await fillFolder(target, replace, async staging => {
    await copyHomes(backup, staging);
    const sizes = await logSizes(staging);
    for (const [name, size] of Object.entries(JSON.parse(manifest))) {
      if (sizes[name] !== size) throw new Error(`${join(backup, name)} is missing or has changed`);
    }
    await verifyStore(staging);
  });
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = await stat(target);
  for (const name of await filesOf(target)) {
    const isData = /^lock|^home-\d+|^(godwit|homes)\.json$|\.log$/.test(name);
    if (isData) await lchown(join(target, name), uid, gid);
  }
}

/** Copies the data of all homes as of one moment, with their share map. */
async function copyHomes(source: string, target: string, earlier?: string): Promise<CopiedData> {
  const map = readShareMap(source);
  const copied = await copyData(source, target, earlier, homeFolders(source));
  if (readShareMap(source)?.version !== map?.version) {
    throw new Error(`sessions are moving between the homes of ${source}; try again afterwards`);
  }
  await addShareMap(target, map);
  return copied;
}

/** Completes a copy of several homes' folders. */
async function addShareMap(target: string, map: ShareMap | null): Promise<void> {
  if (map === null) return;
  await writeFile(join(target, mapName), JSON.stringify(map), { mode: 0o600, flush: true });
  for (const folder of homeFolders(target))
    await (await openDisk(join(target, folder))).syncDirectory();
}

/** The entries in the folders of all homes, relative to `dataDir`. */
async function filesOf(dataDir: string): Promise<string[]> {
  const lists = homeFolders(dataDir).map(async folder =>
    (await readdir(join(dataDir, folder))).map(name => join(folder, name)),
  );
  return (await Promise.all(lists)).flat();
}

async function logSizes(folder: string): Promise<Record<string, number>> {
  const sizes: Record<string, number> = {};
  for (const name of await filesOf(folder)) {
    if (name.endsWith('.log')) sizes[name] = (await stat(join(folder, name))).size;
  }
  return sizes;
}

/** Saves everything readable in `source` into the new folder `target`. */
export async function repairStore(source: string, target: string): Promise<RepairReport> {
  await openDisk(source);
  const report: RepairReport = { saved: {}, lost: [] };
  await fillFolder(target, false, async staging => {
    const salvaged = join(staging, 'salvaged');
    for (const folder of homeFolders(source)) {
      const disk = await openDisk(join(source, folder));
      for (const { file, offset, what } of await salvageData(disk, salvaged))
        report.lost.push(`${join(folder, file)}, byte ${offset}: ${what}`);
      await withEngine(salvaged, from =>
        withEngine(join(staging, folder), to => rewrite(from, to, report)),
      );
      await rm(salvaged, { recursive: true });
    }
    await addShareMap(staging, readShareMap(source));
  });
  return report;
}

/** Copies record by record, which leaves out those that depend on a lost record. */
async function rewrite(from: Engine, to: Engine, { saved, lost }: RepairReport): Promise<void> {
  const writer = new ArchiveWriter(to);
  await from.start();
  await writer.start();
  for (const records of [readArchive(from), readStreamArchive(from)]) {
    for await (const record of records) {
      try {
        await writer.add(record);
        saved[record.kind] = (saved[record.kind] ?? 0) + 1;
      } catch (error) {
        if (!(error instanceof RangeError)) throw error;
        lost.push(`a ${record.kind}: ${error.message}`);
      }
    }
  }
  await writer.finish();
}
