/** Reloads files when they change or on request, one reload at a time. */
import { type Clock, Serializer } from '@godwit/runtime';
import type { Log } from '../log/log.ts';
import { FileWatch } from './file-watch.ts';

export class Reloader {
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #reads = new Serializer();
  readonly #tracked = new Set<() => void>();

  constructor(log: Log, clock: Clock) {
    this.#log = log;
    this.#clock = clock;
  }

  next<T>(read: () => Promise<T>): Promise<T> {
    return this.#reads.run(read);
  }

  /**
   * Calls `read` when the files change and on {@link reloadTracked}, until the result is closed.
   * @param files is asked again after each `reloadTracked`
   */
  track(files: () => readonly string[], read: () => void): { close(): void } {
    let watch = this.watch(files(), async () => read());
    const reload = (): void => {
      watch?.close();
      read();
      watch = this.watch(files(), async () => read());
    };
    this.#tracked.add(reload);
    return {
      close: () => {
        watch?.close();
        this.#tracked.delete(reload);
      },
    };
  }

  reloadTracked(): void {
    for (const reload of this.#tracked) reload();
  }

  /**
   * Calls `read` when any of the files changes.
   * @returns null if nothing is watched
   */
  watch(files: readonly string[], read: () => Promise<unknown>): FileWatch | null {
    if (files.length === 0) return null;
    try {
      return new FileWatch(files, this.#clock, () => void this.next(read));
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      const fields = { files: files.join(', '), error: message };
      this.#log.warn('changed files will not be noticed', fields);
      return null;
    }
  }
}
