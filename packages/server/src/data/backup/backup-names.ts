/** The names of scheduled backups, which have a serial number and a time. */
import { readdir } from 'node:fs/promises';

export const backupName: RegExp = /^godwit-(\d{8})-(\d{4}-\d\d-\d\dT\d\d)(\d\d)(\d\d)Z$/;

/** The folder for a backup that is being written, and for backups that are being deleted. */
export const unfinishedName = 'godwit-unfinished';

/** The file in the data directory that names the folder in which the data has backups. */
export const noteName = 'backup-folder';

/** The names of the scheduled backups in `folder`, oldest first. */
export async function backupsIn(folder: string): Promise<string[]> {
  return (await readdir(folder)).filter(name => backupName.test(name)).sort();
}

/** The time at which a scheduled backup began, in Unix milliseconds; NaN without a name. */
export function timeOf(name = ''): number {
  const [, , ...time] = backupName.exec(name) ?? [];
  return Date.parse(`${time.join(':')}Z`);
}
