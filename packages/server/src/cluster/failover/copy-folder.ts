/**
 * A node's copy of one home's data, in `dataDir/copy` for the first home and
 * `dataDir/copy-of-home-N` for the others. A new copy is built beside it and replaces it only when
 * it is complete and verified, so log servers that lose their data take no copy with them.
 */
import { existsSync } from 'node:fs';
import { readdir, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ShareMap } from '@godwit/broker';
import { NodeDisk, verifyData } from '@godwit/storage-local';
import {
  DiskCopy,
  type HomeRecord,
  SUPERBLOCK,
  syncFiles,
  writeText,
} from '@godwit/storage-local/replicated';
import { copyName, markerName, readMarker } from '../../data/copy-marker.ts';
import { mapName } from '../../data/home-folders.ts';
import { AppendGate } from '../membership/append-gate.ts';
import { ClusterRefusal, type HomeContext } from '../membership/node-context.ts';
import { firstHome } from '../membership/share-log.ts';

/** Deletes the copies of all homes but `homes`. */
export async function removeOtherCopies(dataDir: string, homes: readonly string[]): Promise<void> {
  for (const name of await readdir(dataDir)) {
    const [, home = firstHome] = /^copy-of-home-(\d\d?)(\.new|\.old)?$/.exec(name) ?? [];
    if (homes.includes(home)) continue;
    const path = join(dataDir, name);
    // A complete folder without the marker is not a node's copy.
    const isComplete = !name.endsWith('.new') && existsSync(join(path, SUPERBLOCK));
    if (isComplete && (await readMarker(path)) === null) continue;
    await rm(path, { recursive: true, force: true });
  }
}

export class CopyFolder {
  readonly path: string;
  /** The logs that the copy reads, and writes after a takeover. */
  readonly gate: AppendGate;
  /** Identity of the cluster that the folder is a copy of; null without a copy. */
  clusterId: string | null = null;
  /** Wall time at which the copy was last known to be up to date; null without a copy. */
  updatedAtMs: number | null = null;
  readonly #context: HomeContext;
  readonly #dataDir: string;
  #copy: DiskCopy | null = null;
  #isComplete = false;
  #isDiscarded = false;
  #unlockDataDir: (() => void) | null = null;
  #unlockCopy: (() => void) | null = null;

  constructor(context: HomeContext, dataDir: string) {
    this.#context = context;
    this.#dataDir = dataDir;
    this.gate = new AppendGate(context.homeLogs, context.clock);
    this.path = join(
      dataDir,
      context.home === firstHome ? copyName : `${copyName}-of-home-${context.home}`,
    );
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
    if (this.#context.home === firstHome) {
      this.#unlockDataDir = await (await NodeDisk.open(this.#dataDir)).lock();
    }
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
    const { clock, stopping } = this.#context;
    this.#isDiscarded = false;
    if (this.#copy === null) {
      await rm(`${this.path}.new`, { recursive: true, force: true });
      this.#copy = new DiskCopy(await NodeDisk.open(`${this.path}.new`), this.gate, clock);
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

  /** With the map, a single broker does not mistake this copy for the data of all homes. */
  async saveMap(map: ShareMap): Promise<void> {
    const temporary = join(this.#dataDir, `${mapName}.new`);
    await writeFile(temporary, `${JSON.stringify(map)}\n`, { flush: true });
    await rename(temporary, join(this.path, mapName));
  }

  /** Deletes the copy, because other nodes keep one. The marker still ties the node to its cluster. */
  async discard(clusterId: string): Promise<void> {
    if (this.#isDiscarded) return;
    this.restart();
    this.updatedAtMs = null;
    const segments = (await readdir(this.path)).filter(name => name.endsWith('.log'));
    for (const name of [SUPERBLOCK, ...segments]) await rm(join(this.path, name), { force: true });
    await rm(`${this.path}.new`, { recursive: true, force: true });
    await writeText(await NodeDisk.open(this.path), markerName, `${clusterId}\n`);
    this.clusterId = clusterId;
    this.#isDiscarded = true;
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
