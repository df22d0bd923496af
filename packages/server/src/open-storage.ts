/** Opens the storage engine for a server's durable data. */

import { systemClock } from '@godwit/runtime';
import type { Engine } from '@godwit/storage';
import { DataDirectory, type Disk, LocalEngine, NodeDisk } from '@godwit/storage-local';
import type { StorageConfig } from './config/config.ts';
import { refuseNodeFolder, removeMarker } from './copy-marker.ts';

/** A replicated log is trimmed file by file, so smaller files free the log servers' space sooner. */
const replicatedLimits = { segmentBytes: 16 * 1024 ** 2 };

export interface OpenStorage {
  readonly engine: Engine;
  /** The engine's counters, by name. */
  readonly stats: Readonly<Record<string, number>>;
  /** To be called when the engine has stopped. */
  close(): void;
}

/**
 * Takes the data directory. What is in it is read by the broker, when it starts.
 * @param disk used in place of the folder
 * @throws EngineError when it is in use or damaged, Error of the system when it cannot be opened
 */
export async function openStorage(
  dataDir: string,
  config: StorageConfig,
  disk?: Disk,
): Promise<OpenStorage> {
  const { bytesMax, cacheBytesMax } = config;
  if (disk === undefined) refuseNodeFolder(dataDir);
  const data = await DataDirectory.open(disk ?? (await NodeDisk.open(dataDir)));
  if (disk === undefined) await removeMarker(dataDir);
  const limits = { acceptBytesMax: bytesMax, cacheBytesMax, ...(disk && replicatedLimits) };
  const engine = new LocalEngine({ clock: systemClock, data, limits });
  const stats = engine.stats as unknown as Readonly<Record<string, number>>;
  return { engine, stats, close: () => data.close() };
}
