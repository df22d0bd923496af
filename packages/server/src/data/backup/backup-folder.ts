/**
 * Checks that a data directory and its folder of scheduled backups belong together. A disk that is
 * not mounted looks like an empty folder, so each of the two must recognize the other.
 */
import type { BigIntStats } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { NodeDisk } from '@godwit/storage-local';
import { writeText } from '@godwit/storage-local/internal';
import { hasData, makeFolder } from '../data-folder.ts';
import { identityOf } from '../data-identity.ts';
import { backupsIn, noteName } from './backup-names.ts';

export interface BackupList {
  /** The names of the backups, oldest first. */
  readonly all: readonly string[];
  /** The backups of this data. No others may be deleted. */
  readonly own: readonly string[];
  /** Which data directory each backup is of, by the backup's name. The key '' is the live data. */
  readonly identities: ReadonlyMap<string, number | undefined>;
}

/** The backups of the data are `missing`, or the folder has only `foreign` backups. */
export class MismatchError extends Error {
  readonly state: 'missing' | 'foreign';

  constructor(state: MismatchError['state'], message: string) {
    super(message);
    this.state = state;
  }
}

export class BackupFolder {
  readonly #path: string;
  readonly #dataDir: string;
  readonly #logsDir: string;
  #identity: number | undefined;
  /** The note that describes the folder which was listed last. */
  #note = '';
  /** The device of the folder which was listed last; undefined if it was missing. */
  #device: bigint | undefined;

  /** @param logsDir the folder with the first home's logs */
  constructor(path: string, dataDir: string, logsDir: string) {
    this.#path = resolve(path);
    this.#dataDir = resolve(dataDir);
    this.#logsDir = logsDir;
  }

  /**
   * Lists the backups. Creates the folder if the data has never had a backup in it.
   * @param known the identities of an earlier list, which are not read again
   * @throws MismatchError if no backup may be written into the folder
   */
  async list(known?: BackupList['identities']): Promise<BackupList> {
    this.#identity ??= known?.get('') ?? (await identityOf(this.#logsDir));
    await this.#locate();
    const all = (await backupsIn(this.#path).catch(ignoreMissing)) ?? [];
    const identities = new Map([['', this.#identity]]);
    for (const name of all) {
      identities.set(name, known?.get(name) ?? (await this.#identityIn(name)));
    }
    // The disk was mounted or unmounted meanwhile.
    if (await this.#hasMoved()) return this.list(known);
    const readable = all.filter(name => identities.get(name) !== undefined);
    const own = readable.filter(name => identities.get(name) === this.#identity);
    if (own.length > 0) await this.remember();
    else if (readable.length > 0) {
      throw new MismatchError(
        'foreign',
        `the backups there do not belong to the data in ${this.#dataDir}; the newest is ${readable.at(-1)}`,
      );
    } else if (await this.#isReplaced()) {
      throw new MismatchError(
        'missing',
        `no backups were found there, although ${join(this.#dataDir, noteName)} says that it had some`,
      );
    } else {
      await makeFolder(this.#path);
      await this.#locate();
    }
    return { all, own, identities };
  }

  /** @throws MismatchError if the path no longer leads to the disk that was listed */
  async checkUnchanged(): Promise<void> {
    if (await this.#hasMoved())
      throw new MismatchError('missing', 'its disk was unmounted during the backup');
  }

  /** Notes in the data directory that the listed folder has its backups. */
  async remember(): Promise<void> {
    const note = this.#note;
    if (note === (await this.#storedNote())) return;
    const disk = await NodeDisk.open(this.#dataDir);
    // A full data disk must not prevent a backup. The next look tries again.
    await writeText(disk, noteName, note).then(
      () => disk.syncDirectory(),
      () => {},
    );
  }

  /** A folder without data has nothing to lose, so it is rotated like a backup of this data. */
  async #identityIn(name: string): Promise<number | undefined> {
    const backup = join(this.#path, name);
    try {
      return (await hasData(backup)) ? await identityOf(backup) : this.#identity;
    } catch {
      // One unreadable backup must not prevent new ones.
      return undefined;
    }
  }

  /** Whether the path led to another folder when it last had backups. An emptied folder is the same. */
  async #isReplaced(): Promise<boolean> {
    const note = await this.#storedNote();
    return note?.startsWith(`${this.#path}\n`) === true && note !== this.#note;
  }

  async #locate(): Promise<void> {
    const found = await this.#stat();
    this.#note = `${this.#path}\n${found?.ino} ${found?.birthtimeNs}\n`;
    this.#device = found?.dev;
  }

  /** Compares only the device, because FAT and some network drives give a folder changing inode numbers. */
  async #hasMoved(): Promise<boolean> {
    return (await this.#stat())?.dev !== this.#device;
  }

  #stat(): Promise<BigIntStats | undefined> {
    return stat(this.#path, { bigint: true }).catch(ignoreMissing);
  }

  #storedNote(): Promise<string | undefined> {
    return readFile(join(this.#dataDir, noteName), 'utf8').catch(ignoreMissing);
  }
}

function ignoreMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error;
}
