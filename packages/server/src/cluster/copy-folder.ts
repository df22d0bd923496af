/**
 * A node's copy of the data in `dataDir/copy`. A new copy is built beside it and replaces it only
 * when it is complete and verified, so log servers that lose their data take no copy with them.
 */
import { existsSync } from 'node:fs';
import { readdir, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { NodeDisk, verifyData } from '@godwit/storage-local';
import {
  DiskCopy,
  type HomeRecord,
  SUPERBLOCK,
  syncFiles,
  writeText,
} from '@godwit/storage-local/replicated';
import { copyName, markerName, readMarker } from '../copy-marker.ts';
import { ClusterRefusal, type NodeContext } from './node-context.ts';

export class CopyFolder {
  readonly path: string;
  /** Identity of the cluster that the folder is a copy of; null without a copy. */
  clusterId: string | null = null;
  /** Wall time at which the copy was last known to be up to date; null without a copy. */
  updatedAtMs: number | null = null;
  readonly #context: NodeContext;
  readonly #dataDir: string;
  #copy: DiskCopy | null = null;
  #isComplete = false;
  #unlockDataDir: (() => void) | null = null;
  #unlockCopy: (() => void) | null = null;

  constructor(context: NodeContext, dataDir: string) {
    this.#context = context;
    this.#dataDir = dataDir;
    this.path = join(dataDir, copyName);
  }

  /** Whether the copy has read the logs to their end since it was begun. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  get position(): number {
    return this.#copy?.position ?? 0;
  }

  /** Locks the folders. @throws ClusterRefusal when they hold the data of a single broker */
  async open(): Promise<void> {
    const { path } = this;
    this.#unlockDataDir = await (await NodeDisk.open(this.#dataDir)).lock();
    if (!existsSync(path) && existsSync(`${path}.old`)) await rename(`${path}.old`, path);
    this.#unlockCopy = await (await NodeDisk.open(path)).lock();
    this.clusterId = await readMarker(path);
    for (const folder of this.clusterId === null ? [this.#dataDir, path] : [this.#dataDir]) {
      if (!existsSync(join(folder, SUPERBLOCK))) continue;
      throw new ClusterRefusal(
        `${folder} holds the data of a single broker; move that folder elsewhere, and run ` +
          '"godwit cluster adopt FOLDER" to bring the data into the cluster',
      );
    }
    for (const name of (await readdir(path)).filter(one => one.endsWith('.log'))) {
      const { mtimeMs } = await stat(join(path, name));
      this.updatedAtMs = Math.max(this.updatedAtMs ?? 0, mtimeMs);
    }
  }

  /** Brings the copy up to date. After an error other than `io`, call `restart`. */
  async catchUp(home: HomeRecord): Promise<DiskCopy> {
    const { logs, clock, stopping } = this.#context;
    if (this.#copy === null) {
      await rm(`${this.path}.new`, { recursive: true, force: true });
      this.#copy = new DiskCopy(await NodeDisk.open(`${this.path}.new`), logs, clock);
    }
    const { position } = this.#copy;
    await this.#copy.catchUp(home, stopping);
    if (!this.#isComplete) await this.#install(this.#copy, home.clusterId);
    if (this.#copy.position > position) this.updatedAtMs = clock.wallMs();
    return this.#copy;
  }

  /** Has the next `catchUp` build a new copy. The files stay until that one is complete. */
  restart(): void {
    this.#copy = null;
    this.#isComplete = false;
  }

  /** Reads the last records if the logs answer, syncs the copy, and unlocks the folders. */
  async close(home: HomeRecord | undefined): Promise<void> {
    try {
      if (this.#isComplete && home !== undefined) await this.#copy?.catchUp(home).catch(() => {});
      if (this.clusterId !== null) await syncFiles(await NodeDisk.open(this.path));
    } finally {
      this.#unlockCopy?.();
      this.#unlockDataDir?.();
    }
  }

  async #install(copy: DiskCopy, clusterId: string): Promise<void> {
    const { path } = this;
    const [problem] = await verifyData(copy.files);
    if (problem !== undefined) throw new Error(`${problem.file} is damaged: ${problem.what}`);
    await writeText(copy.files, markerName, `${clusterId}\n`);
    await syncFiles(copy.files);
    await rm(`${path}.old`, { recursive: true, force: true });
    this.#unlockCopy?.();
    this.#unlockCopy = null;
    if (existsSync(path)) await rename(path, `${path}.old`);
    await rename(`${path}.new`, path);
    copy.files = await NodeDisk.open(path);
    this.#unlockCopy = await copy.files.lock();
    await (await NodeDisk.open(this.#dataDir)).syncDirectory();
    await rm(`${path}.old`, { recursive: true, force: true });
    this.clusterId = clusterId;
    this.#isComplete = true;
    this.#context.counters.clusterCopiesBuilt += 1;
  }
}
