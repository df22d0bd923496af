/** Gives the files that a command writes to the user that the broker runs as. */
import { randomUUID } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fchmodSync,
  fchownSync,
  fsyncSync,
  ftruncateSync,
  lchownSync,
  lstatSync,
  openSync,
  readdirSync,
  realpathSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { renameSync, rmSync } from '@godwit/runtime/held-files';
import { isRoot, type ServiceUser, serviceUserOf } from './service-user.ts';

/** The owner and permissions of a file. An identifier of -1 stays as the system chooses it. */
export interface FileAccess {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

const setGroupId = 0o2000;
const groupWrites = 0o020;
/** The errors of a file that is a mount point, has another owner, or is in a closed folder. */
export const irreplaceable: readonly string[] = ['EBUSY', 'EPERM', 'EACCES', 'EROFS'];

/** The access for a new secret file: its owner, and the broker if that runs as somebody else. */
function secretAccess(file: string): FileAccess {
  const folder = statSync(dirname(file));
  // The Debian package passes the service's group on to new files in this way.
  if ((folder.mode & (setGroupId | groupWrites)) === setGroupId)
    return { uid: -1, gid: -1, mode: 0o640 };
  const user = serviceUserOf(file);
  if (user !== undefined) return { uid: -1, gid: user.gid, mode: 0o640 };
  const isForOwner = isRoot() && folder.uid !== 0;
  return { uid: isForOwner ? folder.uid : -1, gid: isForOwner ? folder.gid : -1, mode: 0o600 };
}

/**
 * Replaces a file atomically, keeping its owner and mode. A new file is private to its writer and
 * the broker, whatever the umask is. A file that cannot be replaced, such as one that is mounted
 * singly into a container, is overwritten in place. A device or a pipe is only written to.
 */
export function writeForBroker(path: string, content: string | Uint8Array): void {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found?.isFile() === false) {
    writeFileSync(path, content);
    return;
  }
  const file = found === undefined ? resolve(path) : realpathSync(path);
  try {
    replaceFile(file, content, found ?? secretAccess(file));
  } catch (error) {
    if (found === undefined || !irreplaceable.includes(Object(error).code)) throw error;
    overwrite(file, content);
  }
}

/** Cuts the file only after the write, so that a broker never reads an empty file. */
function overwrite(file: string, content: string | Uint8Array): void {
  const descriptor = openSync(file, 'r+');
  try {
    writeFileSync(descriptor, content);
    ftruncateSync(descriptor, Buffer.byteLength(content));
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Replaces a file atomically. A `uid` or `gid` of -1 stands for that of this process. */
export function replaceFile(
  file: string,
  content: string | Uint8Array,
  { uid, gid, mode }: FileAccess,
): void {
  const next = `${file}.${randomUUID()}`;
  const descriptor = openSync(next, 'wx', 0o600);
  try {
    writeFileSync(descriptor, content);
    if (uid !== -1 || gid !== -1) fchownSync(descriptor, uid, gid);
    fchmodSync(descriptor, mode & 0o777);
    fsyncSync(descriptor);
    renameSync(next, file);
  } finally {
    closeSync(descriptor);
    rmSync(next, { force: true });
  }
}

/**
 * Gives what root has created in a data directory to `user`, or else to the directory's owner.
 * Without this, the service could not open its data after a command was run with sudo.
 */
export function handOverData(path: string, user?: Pick<ServiceUser, 'uid' | 'gid'>): void {
  if (!isRoot() || !existsSync(path)) return;
  const { uid, gid } = user ?? statSync(path);
  if (uid === 0) return;
  const give = (entry: string): void => {
    const stats = lstatSync(entry, { throwIfNoEntry: false });
    // A link could lead to a file outside the directory.
    if (!stats || !(stats.isDirectory() || (stats.isFile() && stats.nlink === 1))) return;
    if (stats.isDirectory()) {
      for (const name of readdirSync(entry)) if (name !== 'lost+found') give(join(entry, name));
    }
    if (stats.uid === 0) lchownSync(entry, uid, gid);
  };
  give(realpathSync(path));
}
