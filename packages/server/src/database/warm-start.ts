/**
 * Starts a standby's server ahead of the takeover. The server loads the sessions from the cache,
 * follows their changes, and finishes its start when it gets the disk of a term.
 */
import { systemClock } from '@godwit/runtime';
import type { Disk } from '@godwit/storage-local';
import { type DatabaseTerm, type FollowedData, StandbyDisk } from '@godwit/storage-local/internal';
import type { Log } from '../log/log.ts';
import type { Server } from '../server.ts';

/** The pause after the second failed preload within this time. A takeover meanwhile is an ordinary start. */
const retryMs = 60_000;

interface Preload extends FollowedData {
  readonly disk: StandbyDisk;
  readonly server: Promise<Server>;
}

export class WarmStart {
  readonly #start: (disk: Disk, dataId: string) => Promise<Server>;
  readonly #log: Log;
  #preload: Preload | null = null;
  #retryAtMs = 0;
  #failedAtMs = Number.NEGATIVE_INFINITY;

  constructor(start: (disk: Disk, dataId: string) => Promise<Server>, log: Log) {
    this.#start = start;
    this.#log = log;
  }

  /** Whether the first reading of the data is still under way. */
  get isLoading(): boolean {
    return this.#preload?.disk.isLoaded === false;
  }

  /** Makes sure that a server is loading `data`, or has loaded it. */
  async follow(data: FollowedData): Promise<void> {
    await this.#discardUnless(data);
    if (this.#preload !== null || systemClock.monotonicMs() < this.#retryAtMs) return;
    const disk = new StandbyDisk(data.copy.files, systemClock);
    const server = this.#start(disk, data.dataId);
    this.#preload = { ...data, disk, server };
    server.catch(({ message }: Error) => {
      if (this.#preload?.server !== server) return;
      this.#preload = null;
      const nowMs = systemClock.monotonicMs();
      // A single failure may only mean that a file has vanished just as it was opened.
      const pauses = nowMs - this.#failedAtMs < retryMs;
      this.#failedAtMs = nowMs;
      if (pauses) this.#retryAtMs = nowMs + retryMs;
      const outcome = pauses ? ', so a takeover takes longer' : '; trying again';
      this.#log.warn(`cannot preload the data${outcome}`, { reason: message });
    });
  }

  /** Lets the preloaded server finish its start. @returns null if no server has the term's data */
  async promote(term: DatabaseTerm): Promise<{ readonly server: Promise<Server> } | null> {
    await this.#discardUnless(term);
    const preload = this.#preload;
    this.#preload = null;
    preload?.disk.promote(term.disk);
    return preload;
  }

  /** Ends the preload, if there is one, and waits until its server has closed. */
  async discard(): Promise<void> {
    const preload = this.#preload;
    this.#preload = null;
    preload?.disk.cancel();
    await preload?.server.catch(() => {});
  }

  async #discardUnless({ copy, dataId }: FollowedData): Promise<void> {
    if (this.#preload?.copy !== copy || this.#preload.dataId !== dataId) await this.discard();
  }
}
