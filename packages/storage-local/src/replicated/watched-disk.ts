/**
 * A node's own disk while the node holds a home's lease. The lease renews itself without the disk,
 * so a call that hangs must end it, or no other node would take over.
 */
import type { Clock, Timer } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import type { Disk, DiskFile } from '../disk/disk.ts';
import type { HomeLease } from './home-lease.ts';

const TICK_MS = 1_000;
/** A disk call counts as hung after this many ticks. A pause of the process adds only one tick. */
const HANG_TICKS = 10;

export class WatchedDisk implements Disk {
  readonly name: string;
  readonly #files: Disk;
  readonly #lease: HomeLease;
  readonly #clock: Clock;
  /** The disk calls that have not returned yet, oldest first. */
  readonly #calls = new Set<{ readonly tick: number }>();
  #tick = 0;
  /** The timer of the next check for a hung disk call; null if the last check found no open call. */
  #timer: Timer | null = null;

  constructor(files: Disk, lease: HomeLease, clock: Clock) {
    this.name = files.name;
    this.#files = files;
    this.#lease = lease;
    this.#clock = clock;
    void lease.ended.then(() => this.#timer?.cancel());
  }

  /** Whether a disk call has begun and not yet returned. */
  get isBusy(): boolean {
    return this.#calls.size > 0;
  }

  async open(name: string, create: boolean): Promise<DiskFile> {
    const file = await this.#watch(this.#files.open(name, create));
    return {
      write: (bytes, at) => this.#watch(file.write(bytes, at)),
      read: (into, at) => this.#watch(file.read(into, at)),
      datasync: () => this.#watch(file.datasync()),
      truncate: size => this.#watch(file.truncate(size)),
      size: () => this.#watch(file.size()),
      close: () => this.#watch(file.close()),
    };
  }

  freeBytes(): Promise<number> {
    return this.#watch(this.#files.freeBytes?.() ?? Promise.resolve(Number.POSITIVE_INFINITY));
  }

  list(): Promise<string[]> {
    return this.#watch(this.#files.list());
  }

  rename(from: string, to: string): Promise<void> {
    return this.#watch(this.#files.rename(from, to));
  }

  remove(name: string): Promise<void> {
    return this.#watch(this.#files.remove(name));
  }

  syncDirectory(): Promise<void> {
    return this.#watch(this.#files.syncDirectory());
  }

  lock(): Promise<() => void> {
    return this.#watch(this.#files.lock());
  }

  async #watch<T>(result: Promise<T>): Promise<T> {
    const call = { tick: this.#tick };
    this.#calls.add(call);
    this.#startTimer();
    try {
      return await result;
    } finally {
      this.#calls.delete(call);
    }
  }

  #startTimer(): void {
    if (this.#lease.error === null)
      this.#timer ??= this.#clock.after(TICK_MS, () => this.#onTick());
  }

  #onTick(): void {
    this.#timer = null;
    this.#tick += 1;
    const [oldest] = this.#calls;
    if (oldest === undefined) return;
    if (this.#tick - oldest.tick < HANG_TICKS) this.#startTimer();
    else
      this.#lease.end(new EngineError('io', `${this.name} has not answered for ${HANG_TICKS} s`));
  }
}
