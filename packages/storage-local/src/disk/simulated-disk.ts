/**
 * An in-memory disk with seeded faults, for tests. A power cut loses, tears or reorders unsynced
 * writes and drops files with unsynced directory entries. A failed sync loses data, and space can
 * run out.
 */

import type { Clock, Random } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import type { Disk, DiskFile, SyncingFile } from './disk.ts';
import { SimulatedFile, snapshotOf } from './simulated-file.ts';

/** A change of the directory that was not synced yet. */
interface DirectoryChange {
  readonly remove: string | null;
  readonly set: string | null;
  readonly file: SimulatedFile;
}

/** Options of a `SimulatedDisk`. */
export interface SimulatedDiskOptions {
  /** Decides which writes are lost. The same seed gives the same result. */
  readonly random: Random;
  readonly clock: Clock;
  /** Capacity for all files, in bytes. Default: unlimited. */
  readonly bytesMax?: number;
}

/**
 * The result of a call by a crashed process: it never settles. Each call gets a new promise, since
 * a shared one would keep all its waiters from being garbage collected.
 */
function never(): Promise<never> {
  return new Promise(() => {});
}

/** One directory of files that outlives the engines on it. */
export class SimulatedDisk implements Disk {
  readonly name = 'simulated';
  /** Room for all files together, in bytes; may change at any time. */
  bytesMax: number;
  /** How long each call takes, at most, in milliseconds. */
  latencyMaxMs = 0;
  /** While set, such as to `EMFILE`, each call that needs a file descriptor fails with this code. */
  shortage: string | null = null;
  /** Calls since the beginning. */
  calls = 0;
  /** The call with this number (see `calls`) fails with `EIO` if it writes or syncs. */
  failingCall: number = Number.POSITIVE_INFINITY;
  /** The process crashes at the call with this number, leaving it half done or not done. */
  crashingCall: number = Number.POSITIVE_INFINITY;
  /** Called when `crashingCall` is reached. */
  onCrash: () => void = () => {};
  readonly #random: Random;
  readonly #clock: Clock;
  #files = new Map<string, SimulatedFile>();
  #syncedFiles = new Map<string, SimulatedFile>();
  #changes: DirectoryChange[] = [];
  #process = 0;
  #locked = false;

  constructor({ random, clock, bytesMax = Number.POSITIVE_INFINITY }: SimulatedDiskOptions) {
    this.#random = random;
    this.#clock = clock;
    this.bytesMax = bytesMax;
  }

  /** Bytes that all files take. */
  get bytesUsed(): number {
    let used = 0;
    for (const file of this.#files.values()) used += file.length;
    return used;
  }

  /** Returns a file's visible content. Tests may mutate it to simulate corruption. */
  content(name: string): Uint8Array {
    return this.#file(name).content;
  }

  /** Simulates `kill -9`: pending calls never return, and written data stays. */
  crash(): void {
    this.#process += 1;
    this.#locked = false;
    this.crashingCall = Number.POSITIVE_INFINITY;
    this.failingCall = Number.POSITIVE_INFINITY;
  }

  /** Simulates a power cut: crashes the process and loses some or all unsynced writes. */
  powerCut(): void {
    this.crash();
    for (const change of this.#changes) if (this.#coin()) apply(change, this.#syncedFiles);
    this.#changes = [];
    const every = new Set([...this.#syncedFiles.values(), ...this.#files.values()]);
    this.#files = new Map(this.#syncedFiles);
    for (const file of every) file.lose(this.#random);
  }

  open(name: string, create: boolean): Promise<DiskFile> {
    return this.#call(() => {
      this.#needDescriptor();
      let file = this.#files.get(name);
      if (create) {
        if (file !== undefined) throw systemError('EEXIST', name);
        file = new SimulatedFile();
        this.#change({ remove: null, set: name, file });
      }
      return this.#handle(file ?? this.#file(name));
    });
  }

  async openSyncing(name: string): Promise<SyncingFile> {
    return this.#handle(this.#file(name), true);
  }

  list(): Promise<string[]> {
    return this.#call(() => {
      this.#needDescriptor();
      return [...this.#files.keys()].sort();
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.#call(() => this.#change({ remove: from, set: to, file: this.#file(from) }));
  }

  remove(name: string): Promise<void> {
    return this.#call(() => this.#change({ remove: name, set: null, file: this.#file(name) }));
  }

  syncDirectory(): Promise<void> {
    return this.#call(() => {
      this.#needDescriptor();
      this.#mayFail();
      this.#syncedFiles = new Map(this.#files);
      this.#changes = [];
    });
  }

  lock(): Promise<() => void> {
    return this.#call(() => {
      if (this.#locked) throw new EngineError('locked', `${this.name} is in use`);
      this.#locked = true;
      const process = this.#process;
      return () => {
        if (process === this.#process) this.#locked = false;
      };
    });
  }

  #handle(file: SimulatedFile, isSyncing = false): DiskFile {
    return {
      write: (bytes, at) => {
        const copy = snapshotOf(bytes);
        return this.#call(
          () => {
            // A write that fails while it syncs may have left its bytes in the file.
            if (isSyncing && this.calls === this.failingCall) file.write(copy, at);
            this.#mayFail();
            const more = Math.max(0, at + copy.length - file.length);
            if (more > 0 && this.bytesUsed + more > this.bytesMax)
              throw systemError('ENOSPC', 'write');
            file.write(copy, at);
            if (isSyncing) file.syncLast();
          },
          () => file.write(copy.subarray(0, this.#random.uint32() % (copy.length + 1)), at),
        );
      },
      read: (into, at) => this.#call(() => file.read(into, at)),
      datasync: () => {
        return this.#call(() => {
          if (this.calls === this.failingCall) file.dropUnsynced(this.#random);
          this.#mayFail();
          file.sync();
        });
      },
      truncate: size => this.#call(() => file.truncate(size)),
      size: () => this.#call(() => file.length),
      close: () => this.#call(() => {}),
    };
  }

  /** Runs one disk call. `half` applies its partial effect if the process dies during the call. */
  async #call<T>(run: () => T, half: () => void = () => {}): Promise<T> {
    const process = this.#process;
    await this.#wait();
    if (process !== this.#process) return never();
    this.calls += 1;
    if (this.calls >= this.crashingCall) {
      if (this.#coin()) half();
      this.crash();
      this.onCrash();
      return never();
    }
    return run();
  }

  #wait(): Promise<void> | undefined {
    if (this.latencyMaxMs === 0) return undefined;
    const delayMs = this.#random.uint32() % (this.latencyMaxMs + 1);
    return new Promise(resolve => this.#clock.after(delayMs, resolve));
  }

  #needDescriptor(): void {
    if (this.shortage !== null) throw systemError(this.shortage, 'open');
  }

  #mayFail(): void {
    if (this.calls === this.failingCall) throw systemError('EIO', `call ${this.calls}`);
  }

  #file(name: string): SimulatedFile {
    const file = this.#files.get(name);
    if (file === undefined) throw systemError('ENOENT', name);
    return file;
  }

  #change(change: DirectoryChange): void {
    apply(change, this.#files);
    this.#changes.push(change);
  }

  #coin(): boolean {
    return this.#random.uint32() >>> 31 === 1;
  }
}

function apply({ remove, set, file }: DirectoryChange, files: Map<string, SimulatedFile>): void {
  if (remove !== null && files.get(remove) === file) files.delete(remove);
  if (set !== null) files.set(set, file);
}

function systemError(code: string, what: string): Error {
  return Object.assign(new Error(`${code}: ${what}`), { code });
}
