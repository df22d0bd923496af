/**
 * The engine's file system interface, implemented by real files and by the simulated disk. Errors
 * carry the system's `code` (`EIO`, `ENOSPC`, …).
 */

import type { Durability } from '@godwit/storage';

/** An open file. */
export interface DiskFile {
  /** Writes all of `bytes` at offset `at`; when it fails, any part may have been written. */
  write(bytes: Uint8Array, at: number): Promise<void>;
  /** Fills `into` from offset `at` on; gives the bytes read, fewer only at the file's end. */
  read(into: Uint8Array, at: number): Promise<number>;
  /** Makes earlier writes survive a power cut. After a failure, their state is unknown. */
  datasync(): Promise<void>;
  /** Cuts the file, or extends it by zeros, to `size` bytes. */
  truncate(size: number): Promise<void>;
  /** Extends the file to `size` bytes with zeros that occupy space. If absent, write the zeros. */
  fill?(size: number): Promise<void>;
  /** Its length in bytes. */
  size(): Promise<number>;
  close(): Promise<void>;
}

/** An open file whose writes are durable when they resolve. They sync no other write. */
export type SyncingFile = Pick<DiskFile, 'write' | 'close'>;

/** One directory of files. */
export interface Disk {
  /** The directory's name in error messages. */
  readonly name: string;
  /** What a synced write survives. Default: `disk`. */
  readonly durability?: Durability;
  /** Opens a file for reading and writing; `create`: a new, empty one. */
  open(name: string, create: boolean): Promise<DiskFile>;
  /** Opens a file a second time, to write and sync in one call. Null if that is not possible. */
  openSyncing?(name: string): Promise<SyncingFile | null>;
  /** Bytes that can still be written; infinite if that is unknown. */
  freeBytes?(): Promise<number>;
  /** Names of all files. */
  list(): Promise<string[]>;
  /** On a replicated disk: the segment files that have a header according to the log servers. */
  begunFiles?(): readonly string[];
  /** Renames a file, replacing any file named `to`. */
  rename(from: string, to: string): Promise<void>;
  /** An open file can still be read when it is removed. */
  remove(name: string): Promise<void>;
  /** Makes earlier file creations, renames and removals survive a power cut. */
  syncDirectory(): Promise<void>;
  /**
   * Locks the directory until the returned function is called or the process ends. Rejects with
   * `EngineError` (`locked`) if it is already locked.
   */
  lock(): Promise<() => void>;
  /**
   * Resolves once it is certain that no other node had taken over the data when this was called;
   * rejects otherwise. Absent where no other node can.
   */
  confirm?(): Promise<void>;
  /** False when the last confirmation is so old that another node may be serving by now. */
  isCurrent?(): boolean;
  /** Throws `EngineError`, `version`, if the data must not be raised to this format yet. */
  checkFormat?(format: number): void;
  /** Present on a copy that another node still writes. It is read-only until `next` gives false. */
  readonly standby?: {
    /** Aborts if this node is not going to take over. */
    readonly signal: AbortSignal;
    /** Call it when all is read. Resolves with true to read on, or with false after the takeover. */
    next(): Promise<boolean>;
  };
  /** Reports a final failure that no call has to run into, such as a takeover by another node. */
  onFailure?(listener: (error: Error) => void): void;
}

/** Whether an error means that the disk is full, rather than broken. */
export function saysFull(error: unknown): boolean {
  const code = (error as { code?: unknown } | null)?.code;
  return code === 'ENOSPC' || code === 'EDQUOT';
}

/** Out of file descriptors in the process or the system, out of kernel memory, or told to try again. */
const shortageCodes = ['EMFILE', 'ENFILE', 'ENOMEM', 'ENOBUFS', 'EAGAIN', 'EINTR'];

/** Whether an error, or its cause, passes by itself. That never holds for a failed sync. */
export function saysShortage(error: unknown): boolean {
  const { code, syscall, cause } = Object(error);
  if (cause !== undefined) return saysShortage(cause);
  return shortageCodes.includes(code) && syscall !== 'fsync' && syscall !== 'fdatasync';
}
