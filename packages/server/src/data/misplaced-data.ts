/** Notices a start from the wrong working directory, which would silently begin without data. */
import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { LoadedConfig } from '../config/config-sources.ts';
import type { Log } from '../log/log.ts';

/** Warns if a relative data directory is missing here but exists beside the configuration file. */
export function warnOfMisplacedData({ config, places }: LoadedConfig, log: Log): void {
  const { dataDir } = config.storage;
  const file = places.get('storage.dataDir')?.match(/^(.+?)(:\d+)+$/)?.[1];
  if (dataDir === undefined || file === undefined || existsSync(dataDir)) return;
  const existing = resolve(dirname(file), dataDir);
  if (!existsSync(existing)) return;
  log.warn('creating an empty data directory although one exists beside the configuration file', {
    dataDir: resolve(dataDir),
    existing,
    advice: 'storage.dataDir is relative to the working directory; use an absolute path',
  });
}
