/**
 * Reaches the backup drive only through other processes. A call to a hung network drive would hold
 * a thread of the broker, and Node cannot exit before all its threads have ended.
 */
import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { extname, resolve } from 'node:path';
import type { ClusterConfig } from '../../config/cluster-config.ts';
import type { Config } from '../../config/config.ts';
import type { LoadedConfig } from '../../config/config-sources.ts';
import { withoutPreloads } from '../../preloads.ts';
import type { BackupList, MismatchError } from './backup-folder.ts';

export interface BackupJob {
  /** The folder of the scheduled backups. */
  readonly folder: string;
  readonly dataDir: string;
  /** If set, the data comes from this cluster's log servers. */
  readonly cluster: ClusterConfig | undefined;
  /** If set, the data comes from this cache of a database. */
  readonly cacheDir?: string | undefined;
  /** The configuration in use and its file. Set only if the backup is to have the installation. */
  readonly settings?:
    | {
        readonly config: Config;
        readonly file: string | undefined;
        readonly sources?: Pick<LoadedConfig, 'config' | 'places'> | undefined;
      }
    | undefined;
}

export interface Listing extends BackupList {
  /** An interrupted attempt has left its folder. */
  readonly hasUnfinished: boolean;
  /** The newest backup lacks the installation, or was made before the last change of its key. */
  readonly isOutdated: boolean;
  /** The files of the installation that the newest backup lacks. */
  readonly leftOut: readonly string[];
  /** What a restore of the newest backup needs from the new machine. */
  readonly needs?: readonly string[] | undefined;
}

export interface DriveCalls {
  list(job: BackupJob & Partial<Pick<BackupList, 'identities'>>): Promise<Listing>;
  /** Writes a verified backup into the folder for unfinished backups. Resolves with the files that it lacks. */
  copy(job: BackupJob & { name: string; budgetBytes: number }): Promise<readonly string[]>;
  /** Moves the new backup into the listed folder, and the expired backups out of it. */
  commit(job: { folder: string; name: string; expired: string[] }): Promise<void>;
  /** Deletes the unfinished and the expired backups. */
  clean(folder: string): Promise<void>;
}

export interface DriveError extends Error {
  readonly mismatch?: MismatchError['state'];
  /** The file of the data in which the backup has met damage. */
  readonly damagedFile?: string;
}

/** Runs one call at a time. The process starts with the first call. */
export class BackupProcess {
  readonly #signal: AbortSignal;
  #child: ChildProcess | undefined;
  /** Resolves when the process has ended or could not start. */
  #ended: Promise<Error> | undefined;

  /** @param signal makes calls reject at once */
  constructor(signal: AbortSignal) {
    this.#signal = signal;
  }

  /** @throws DriveError */
  async call<Name extends keyof DriveCalls>(
    name: Name,
    argument: Parameters<DriveCalls[Name]>[0],
  ): Promise<Awaited<ReturnType<DriveCalls[Name]>>> {
    this.#signal.throwIfAborted();
    this.#child ??= this.#start();
    // A process that could not start may have no channel.
    this.#child.send?.([name, argument], () => {});
    const done = new AbortController();
    const signal = AbortSignal.any([this.#signal, done.signal]);
    const answer = await Promise.race([once(this.#child, 'message', { signal }), this.#ended!]);
    done.abort();
    if (answer instanceof Error) throw answer;
    const [{ value, error }] = answer;
    if (error !== undefined) throw Object.assign(new Error(error.message), error);
    return value;
  }

  /** Resolves when the process has ended, which a hung drive can prevent. */
  async kill(): Promise<void> {
    if (this.#child !== undefined) abandon(this.#child);
    await this.#ended;
  }

  #start(): ChildProcess {
    const extension = extname(import.meta.filename);
    const conditions = extension === '.ts' ? ['--conditions=godwit-source'] : [];
    const child = fork(new URL(`../../backup-worker${extension}`, import.meta.url), {
      execArgv: ['--max-semi-space-size=2', ...conditions],
      env: { ...process.env, NODE_OPTIONS: withoutPreloads(process.env.NODE_OPTIONS) },
      serialization: 'advanced',
      stdio: 'ignore',
    });
    this.#ended = new Promise(end => {
      child.on('error', end);
      child.on('exit', (code, signal) =>
        end(new Error(`its process has ended with ${signal ?? `code ${code}`}`)),
      );
    });
    return child;
  }
}

/**
 * A text that changes when the folder, its entries or its disk change. `ls` gets it for a small
 * part of the CPU time that starting Node takes.
 * @returns undefined on a system without `ls`
 */
export async function folderState(
  folder: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const child = spawn('ls', ['-ai', `${resolve(folder)}/`], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  let text = '';
  child.stdout?.on('data', chunk => (text += chunk));
  try {
    const [code] = await once(child, 'close', { signal });
    return `${code} ${text}`;
  } catch {
    abandon(child.on('error', () => {}));
    return undefined;
  }
}

/** Kills a process, and lets the broker exit even if the kernel cannot end that process yet. */
function abandon(child: ChildProcess): void {
  if (child.pid !== undefined) child.kill('SIGKILL');
  child.stdout?.destroy();
  child.channel?.unref();
  child.unref();
}
