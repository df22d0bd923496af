/**
 * Reports when files change by a write, a rename or a retargeted symlink. It reads the files to
 * detect changes but does not interpret them.
 */
import { createHash } from 'node:crypto';
import {
  type FSWatcher,
  lstatSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  statSync,
  watch,
} from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Clock, Timer } from '@godwit/runtime';

/** Quiet time before a check, so that a certificate and its key are likely both written. */
const settleMs = 1_000;
/** Longest delay of a check in a folder that keeps changing. */
const longestMs = 10_000;

export class FileWatch {
  readonly #files: readonly string[];
  readonly #clock: Clock;
  readonly #onChange: () => void;
  readonly #watchers: FSWatcher[];
  #seen: string;
  #settling: Timer | null;
  /** Time of the first unchecked file event; null if there is none. */
  #movingSinceMs: number | null;

  /**
   * @param onChange called once after a second without changes, or after ten seconds at most
   * @throws Error with the system's `code` if a folder cannot be watched
   */
  constructor(files: readonly string[], clock: Clock, onChange: () => void) {
    this.#files = files;
    this.#clock = clock;
    this.#onChange = onChange;
    this.#watchers = [];
    this.#seen = digestOfFiles(this.#files);
    this.#settling = null;
    this.#movingSinceMs = null;
    try {
      this.#watchAll();
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Takes the current contents as the baseline. Call this before reading the files anyway. */
  look(): void {
    this.#seen = digestOfFiles(this.#files);
  }

  close(): void {
    this.#settling?.cancel();
    this.#settling = null;
    for (const watcher of this.#watchers.splice(0)) watcher.close();
  }

  #watchAll(): void {
    const old = this.#watchers.length;
    // Folders show a file being replaced; only the file itself shows a write to a bind mount.
    const folders = new Set(this.#files.map(file => dirname(resolve(file))));
    for (const folder of folders) this.#watch(folder);
    for (const path of new Set(
      this.#files.flatMap(file => [file, ...linkFolders(resolve(file))]),
    )) {
      try {
        if (!folders.has(path)) this.#watch(path);
      } catch {
        // The path is missing or not readable; the file's own folder is still watched.
      }
    }
    for (const watcher of this.#watchers.splice(0, old)) watcher.close();
  }

  #watch(folder: string): void {
    const watcher = watch(folder, { persistent: false }, () => this.#moved());
    // A deleted folder sends no more events. SIGHUP still reloads.
    watcher.on('error', () => watcher.close());
    this.#watchers.push(watcher);
  }

  #moved(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#movingSinceMs ??= nowMs;
    if (nowMs - this.#movingSinceMs >= longestMs - settleMs) return;
    this.#settling?.cancel();
    this.#settling = this.#clock.after(settleMs, () => {
      this.#movingSinceMs = null;
      try {
        this.#watchAll();
      } catch {
        // A folder is gone for now; the earlier watchers stay.
      }
      const digest = digestOfFiles(this.#files);
      if (digest === this.#seen) return;
      this.#seen = digest;
      this.#onChange();
    });
  }
}

/** A hash that changes when one of the files does, or the list of names in a folder. */
export function digestOfFiles(files: readonly string[]): string {
  const hash = createHash('sha256');
  for (const file of files) hash.update(createHash('sha256').update(contentOf(file)).digest());
  return hash.digest('hex');
}

function contentOf(file: string): Buffer | string {
  try {
    return statSync(file).isDirectory() ? readdirSync(file).join('/') : readFileSync(file);
  } catch {
    return '\0';
  }
}

/** The folders that hold a symbolic link on the way to `path`, or the target of such a link. */
function linkFolders(path: string, linksLeft = 8): string[] {
  const folder = dirname(path);
  if (folder === path || linksLeft === 0) return [];
  const above = linkFolders(folder, linksLeft);
  try {
    if (!lstatSync(path).isSymbolicLink()) return above;
    const target = resolve(folder, readlinkSync(path));
    return [...above, folder, dirname(target), ...linkFolders(target, linksLeft - 1)];
  } catch {
    return above;
  }
}
