/** Opens the storage engine for a server's durable data. */

import { join } from 'node:path';
import { systemClock } from '@godwit/runtime';
import { affordable } from '@godwit/runtime/memory';
import type { Engine } from '@godwit/storage';
import {
  DataDirectory,
  type Disk,
  defaultLocalLimits,
  LocalEngine,
  type LocalEngineOptions,
  type LocalLimits,
  NodeDisk,
} from '@godwit/storage-local';
import { defaultSyncIntervalMs, type StorageConfig } from '../config/config.ts';
import { removeManifest } from './backup-manifest.ts';
import { refuseNodeFolder, removeMarker } from './copy-marker.ts';
import { refuseDivided } from './home-folders.ts';

const mib = 1024 ** 2;
const daySeconds = 86_400;
/** A replicated log is trimmed file by file, so smaller files free the log servers' space sooner. */
const replicatedSegmentBytes = 16 * mib;
/** A database keeps up to three files of each log beyond the live data, and Redis keeps them in RAM. */
export const databaseSegmentBytes: number = 4 * mib;

/** Under a crowd, batches begin this far apart. An append to a cluster's log costs much more than a sync. */
const crowdPaceMs = { local: 4, replicated: 20 };

/** Takes the engine's own bounds off its tables. */
export const unboundedTables: Partial<LocalLimits> = {
  sessionBytesMax: Number.MAX_SAFE_INTEGER,
  subscriptionBytesMax: Number.MAX_SAFE_INTEGER,
  retainedBytesMax: Number.MAX_SAFE_INTEGER,
  banBytesMax: Number.MAX_SAFE_INTEGER,
};

/** One home's part of a data directory. */
export interface StoragePart {
  /** Relative to the data directory. */
  readonly folder: string;
  /** The number of homes that divide the cache and the memory. */
  readonly count: number;
  /** Set while the homes run side by side, and share `storage.bytesMax` and the free space. */
  readonly quotaShare?: LocalEngineOptions['quotaShare'];
}

export type NewEngine = (
  options: LocalEngineOptions,
) => Engine & Pick<LocalEngine, 'stats'> & Partial<Pick<LocalEngine, 'dropScanned' | 'endWaits'>>;

export interface OpenStorage {
  readonly engine: Engine;
  /** The engine's counters, by name. */
  readonly stats: Readonly<Record<string, number>>;
  /** Has the engine's `start` end with `step`, which so runs before the broker's recovery. */
  onStarted(step: () => Promise<void>): void;
  /** Frees the memory of the start. Call it when all tables that are in use are loaded. */
  loaded(): void;
  /** To be called when a stop must no longer wait for a shortage of file descriptors to pass. */
  endWaits(): void;
  /** To be called when the engine has stopped. */
  close(): void;
}

/**
 * Takes the data directory. What is in it is read by the broker, when it starts.
 * @param config with `isTemporary`, no later run reads the data, so only a lack of memory writes it
 * @param disk used in place of the folder
 * @throws EngineError when it is in use or damaged, Error of the system when it cannot be opened
 */
export async function openStorage(
  dataDir: string,
  config: StorageConfig & { readonly isTemporary?: boolean },
  disk?: Disk,
  part?: StoragePart,
  newEngine: NewEngine = options => new LocalEngine(options),
  onDamage?: LocalEngineOptions['onDamage'],
): Promise<OpenStorage> {
  const { folder = '.', count = 1, quotaShare } = part ?? {};
  const { bytesMax, isTemporary = false, autosaveSeconds = isTemporary ? daySeconds : 0 } = config;
  const cacheBytesMax = Math.floor(config.cacheBytesMax / count);
  if (disk === undefined && part === undefined) refuseDivided(dataDir);
  if (disk === undefined) refuseNodeFolder(dataDir);
  const data = await DataDirectory.open(
    disk ?? (await NodeDisk.open(part ? join(dataDir, folder) : dataDir, !isTemporary)),
  );
  if (disk === undefined) await Promise.all([removeMarker(dataDir), removeManifest(dataDir)]);
  const lentSegmentBytes = config.url === undefined ? replicatedSegmentBytes : databaseSegmentBytes;
  // A repair reads a whole segment into memory, and so does each home of version 0.3.0 at its start.
  const segmentBytes = disk
    ? lentSegmentBytes
    : affordable(defaultLocalLimits.segmentBytes / mib, count * mib) * mib;
  // The broker's limits and its memory budget bound the tables, and refuse before they acknowledge.
  const limits = { ...unboundedTables, acceptBytesMax: bytesMax, cacheBytesMax, segmentBytes };
  const { syncIntervalMs = defaultSyncIntervalMs } = config;
  const paces = disk ? [crowdPaceMs.replicated, crowdPaceMs.local] : [crowdPaceMs.local];
  // Damage ends a cluster node's term, and the node fetches its copy from the log servers again.
  const engine = newEngine({
    clock: systemClock,
    data,
    limits,
    quotaShare,
    syncIntervalMs,
    autosaveMs: 1000 * autosaveSeconds,
    // A failover is routine in a cluster, and must not take retained messages back in time.
    syncsEachEntry: disk !== undefined,
    reportsUncertain: config.url !== undefined,
    paceMs: paces.find(paceMs => paceMs < syncIntervalMs) ?? 0,
    scannedBytesMax: affordable(Number.MAX_SAFE_INTEGER, count),
    onDamage: disk ? undefined : onDamage,
  });
  const stats = engine.stats as unknown as Readonly<Record<string, number>>;
  const onStarted: OpenStorage['onStarted'] = step => {
    const start = engine.start.bind(engine);
    engine.start = () => start().then(step);
  };
  return {
    engine,
    stats,
    onStarted,
    loaded: () => engine.dropScanned?.(),
    endWaits: () => engine.endWaits?.(),
    close: () => data.close(),
  };
}
