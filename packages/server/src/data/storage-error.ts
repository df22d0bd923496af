/** The error of a server that cannot open or read its data. */
import { resolve } from 'node:path';
import { shellWord } from '@godwit/runtime';
import { processUser } from '@godwit/runtime/text-file';

/** The data directory cannot be used. */
export class StorageError extends Error {
  /** @param isRepairable the data is damaged, and no cluster restores it */
  constructor(dataDir: string, cause: Error, isRepairable = false) {
    const advice = isRepairable ? `; ${repairAdvice(dataDir)}` : '';
    const user = /EACCES|EPERM/.test(cause.message) ? ` as ${processUser()}` : '';
    super(`cannot use the data directory ${dataDir}${user}: ${cause.message}${advice}`, { cause });
    this.name = 'StorageError';
  }
}

/** Tells the operator how to get damaged data working again. */
export function repairAdvice(dataDir: string): string {
  return `restore a backup, or run: ${repairCommand(dataDir)}`;
}

/** The command line that repairs a data directory. */
export function repairCommand(dataDir: string): string {
  const path = resolve(dataDir);
  return `godwit store repair ${quoted(path)} ${quoted(`${path}.repaired`)}`;
}

function quoted(path: string): string {
  return process.platform === 'win32' ? `"${path}"` : shellWord(path);
}

/** Whether an error is about a damaged file. */
export function isDamage(error: unknown): boolean {
  return error instanceof Error && 'damagedFile' in error;
}

/** Whether the file system or the storage engine has found no room. */
export function isFullDisk(error: Error): boolean {
  return Object(error).code === 'full' || /ENOSPC|EDQUOT/.test(error.message);
}
