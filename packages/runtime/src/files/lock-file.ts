/**
 * A lock between processes, for Node. It is a file lock of the operating system, so it ends with
 * the process; Node offers such locks only through SQLite. A second file names the holder.
 */
import { accessSync, constants, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname } from 'node:path';

/** SQLite's result code for a file that another connection has locked. */
const sqliteBusy = 5;

/** The lock is taken; the message names the holder. */
export class LockedError extends Error {
  constructor(message: string, options: ErrorOptions) {
    super(message, options);
    this.name = 'LockedError';
  }
}

/**
 * Locks the file `path` and returns the function that unlocks it.
 * @param what the protected resource, for the error message
 * @throws LockedError if the lock is taken, even by this process
 */
export async function lockFile(path: string, what: string): Promise<() => void> {
  // loaded when it is needed: some versions of Node warn that it is experimental
  const { DatabaseSync } = await import('node:sqlite');
  let lock: InstanceType<typeof DatabaseSync>;
  try {
    lock = new DatabaseSync(path, { timeout: 0 });
  } catch (error) {
    // SQLite says only that it is unable to open the file. The system's error has the reason.
    accessSync(existsSync(path) ? path : dirname(path), constants.W_OK);
    throw error;
  }
  try {
    // Without a journal file, the lock needs no room on the disk.
    lock.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
  } catch (error) {
    lock.close();
    if ((error as { errcode?: number }).errcode !== sqliteBusy) throw error;
    throw new LockedError(`${what} is in use by ${holder(path)}`, { cause: error });
  }
  try {
    writeFileSync(`${path}.holder`, `${process.pid} ${hostname()}\n`, { mode: 0o600 });
  } catch {
    // The disk may be full. The lock holds without this note.
  }
  return () => {
    if (!lock.isOpen) return;
    try {
      rmSync(`${path}.holder`, { force: true });
    } catch {
      // The file system may be read-only. The note means nothing without the lock.
    }
    lock.close();
  };
}

function holder(path: string): string {
  try {
    const [, pid, host] = /^(\d+) (\S+)/.exec(readFileSync(`${path}.holder`, 'utf8')) ?? [];
    if (pid !== undefined) return `process ${pid} on ${host} (see: ps -fp ${pid})`;
  } catch {
    // The holder has only just taken the lock, or is another user.
  }
  return `another process (see: fuser -v ${path})`;
}
