/** Backup, restore and repair. Each fills its target as a whole and leaves its source unchanged. */
import { lchown, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ArchiveWriter, readArchive, readStreamArchive } from '@godwit/broker';
import type { Engine } from '@godwit/storage';
import { type CopiedData, copyData, salvageData } from '@godwit/storage-local';
import { fillFolder, openDisk, withEngine } from './data-folder.ts';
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
    copied = await copyData(source, staging, earlier);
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
    await copyData(backup, staging);
    const sizes = await logSizes(staging);
    for (const [name, size] of Object.entries(JSON.parse(manifest))) {
      if (sizes[name] !== size) throw new Error(`${join(backup, name)} is missing or has changed`);
    }
    await verifyStore(staging);
  });
  if (process.getuid?.() !== 0) return;
  const { uid, gid } = await stat(target);
  for (const name of await readdir(target)) {
    if (/^lock|^godwit\.json$|\.log$/.test(name)) await lchown(join(target, name), uid, gid);
  }
}

async function logSizes(folder: string): Promise<Record<string, number>> {
  const sizes: Record<string, number> = {};
  for (const name of await readdir(folder)) {
    if (name.endsWith('.log')) sizes[name] = (await stat(join(folder, name))).size;
  }
  return sizes;
}

/** Saves everything readable in `source` into the new folder `target`. */
export async function repairStore(source: string, target: string): Promise<RepairReport> {
  const disk = await openDisk(source);
  const report: RepairReport = { saved: {}, lost: [] };
  await fillFolder(target, false, async staging => {
    const salvaged = join(staging, 'salvaged');
    for (const { file, offset, what } of await salvageData(disk, salvaged))
      report.lost.push(`${file}, byte ${offset}: ${what}`);
    await withEngine(salvaged, from => withEngine(staging, to => rewrite(from, to, report)));
    await rm(salvaged, { recursive: true });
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
