/**
 * Keeps a second process out of a store's directory. The file lock needs `node:sqlite`, which Node
 * 20 lacks, so every version of Node also claims a name that the kernel frees when the process
 * ends.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, constants, openSync, realpathSync, statSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { LockedError, lockFile } from '@godwit/runtime/lock-file';

/** The flag of `open` that takes an exclusive lock on macOS. Node has no constant for it. */
const O_EXLOCK = 0x20;
/** Size of a Unix socket's address. Versions of Node pad a shorter abstract name differently. */
const addressBytes = 108;

/**
 * Locks `directory` and returns the function that unlocks it.
 * @throws LockedError when it is locked already, also by this process
 */
export async function lockStore(directory: string): Promise<() => void> {
  const path = join(directory, 'lock');
  if ('deno' in process.versions || 'bun' in process.versions) return lockFile(path, directory);
  const unlockFile = isBuiltin('node:sqlite') ? await lockFile(path, directory) : undefined;
  try {
    const releaseName = await claimName(directory);
    return () => {
      releaseName();
      unlockFile?.();
    };
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'EADDRINUSE' || code === 'EAGAIN') {
      unlockFile?.();
      throw new LockedError(`${directory} is in use by another client`, { cause });
    }
    // A sandbox may forbid sockets. The file lock is then enough.
    if (unlockFile !== undefined) return unlockFile;
    throw new Error(`cannot lock ${directory} (${code}); use Node 22.18 or later`, { cause });
  }
}

async function claimName(directory: string): Promise<() => void> {
  if (process.platform === 'darwin') {
    const file = openSync(directory, O_EXLOCK | constants.O_NONBLOCK);
    return () => closeSync(file);
  }
  const { dev, ino } = statSync(directory);
  const hash = createHash('sha256').update(`${dev} ${ino} ${realpathSync(directory)}`);
  const name = `godwit-store-${hash.digest('hex')}`;
  const path =
    process.platform === 'win32' ? `\\\\.\\pipe\\${name}` : `\0${name}`.padEnd(addressBytes, '-');
  const server = createServer(socket => socket.destroy()).unref();
  await once(server.listen({ path, exclusive: true }), 'listening');
  return () => void server.close();
}
