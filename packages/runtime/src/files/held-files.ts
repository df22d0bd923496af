/**
 * Node's `rename` and `rm`, with retries on Windows. Virus scanners, indexers and backup programs
 * open files for a moment there. Meanwhile libuv cannot rename onto such a file or move its folder,
 * and often cannot move or remove the file. Close your own handles of a rename's target first.
 */
import fs, { type RmOptions } from 'node:fs';
import { systemClock } from '../clock.ts';
import { sleep } from '../sleep.ts';

/** The pauses between the tries add up to ten seconds. */
const pausesMs = [10, 20, 40, 80, 150, 300, 400, 1000, 2000, 2000, 2000, 2000];

/** libuv's codes for denied access, a sharing violation, and a folder with a pending removal. */
const heldCodes = ['EPERM', 'EACCES', 'EBUSY', 'ENOTEMPTY'];

/** Whether an error may mean that another program on Windows has the file open. */
export function isHeld(error: unknown): boolean {
  return process.platform === 'win32' && heldCodes.includes(Object(error).code);
}

export function rename(from: string, to: string): Promise<void> {
  return retry(() => fs.promises.rename(from, to));
}

export function rm(path: string, options?: RmOptions): Promise<void> {
  return retry(() => fs.promises.rm(path, options));
}

/** Retries on Windows, and blocks the thread meanwhile. Use it in commands, never in a server. */
export function renameSync(from: string, to: string): void {
  retrySync(() => fs.renameSync(from, to));
}

/** Retries on Windows, and blocks the thread meanwhile. Use it in commands, never in a server. */
export function rmSync(path: string, options?: RmOptions): void {
  retrySync(() => fs.rmSync(path, options));
}

async function retry(change: () => Promise<void>): Promise<void> {
  for (const pauseMs of pausesMs) {
    try {
      return await change();
    } catch (error) {
      if (!isHeld(error)) throw error;
    }
    await sleep(systemClock, pauseMs);
  }
  return change();
}

function retrySync(change: () => void): void {
  for (const pauseMs of pausesMs) {
    try {
      change();
      return;
    } catch (error) {
      if (!isHeld(error)) throw error;
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);
  }
  change();
}
