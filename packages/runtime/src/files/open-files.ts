/**
 * Keeps the last file descriptors of the process free. The system gives out the lowest free number,
 * so a connection with a high number shows, without any counting, that few are left on any thread.
 */
import { readFileSync } from 'node:fs';

/** The file descriptors that clients leave to the storage, flows, backups and the admin listener. */
export const reservedFiles = 64;

let filesMax: number | undefined;

/** The process's limit on open files; infinite on systems other than Linux. */
export function openFilesMax(): number {
  filesMax ??= readLimit() ?? Number.POSITIVE_INFINITY;
  return filesMax;
}

/** Whether `fd` is among the last `count` file descriptors, and in the last quarter of all. */
export function isReservedFile(fd: number, count: number): boolean {
  const isAbove = (limit: number): boolean => fd >= limit - Math.min(count, limit / 4);
  if (count === 0 || !isAbove(openFilesMax())) return false;
  // An operator may have raised the limit of the running process.
  filesMax = readLimit() ?? filesMax;
  return isAbove(openFilesMax());
}

function readLimit(): number | undefined {
  try {
    const limit = /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1];
    return limit === undefined ? undefined : Number(limit);
  } catch {
    return undefined;
  }
}
