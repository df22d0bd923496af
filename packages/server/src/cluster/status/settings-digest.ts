/** Digests of the settings that should be equal on all nodes, with the contents of their files. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { demandsThreads } from '../../config/checks/threads-rules.ts';
import { type Config, defaultConfig } from '../../config/config.ts';
import { configDiff } from '../../config/config-diff.ts';

/** Keys that name a node's own addresses, folders, certificates and time to stop. */
const ownKeys = [
  /^log\./,
  /^storage\.dataDir$/,
  /^admin\.(host|port)$/,
  /^cluster\.(node|zone|link|cert|key|servers|monitors|trustServers|preloadSecondsMax)$/,
  /^listeners\.\d+\.(host|port|fd|cert|key|ocspResponse|moreCertificates\..*)$/,
];
const fileKey = /(\.file|File|\.ca|\.crl)$/;
/** Further settings share one digest, which keeps a report small. */
const keysMax = 200;

/** Settings at their defaults are left out. A file's digest is followed by a space and its path. */
export async function settingsDigest(config: Config): Promise<Record<string, string>> {
  const entries: [string, string][] = [];
  for (const { path, after } of configDiff(defaultConfig, withoutThreads(config))) {
    if (after === undefined || ownKeys.some(own => own.test(path))) continue;
    if (fileKey.test(path)) {
      const files = [after].flat().map(String);
      const contents = await Promise.all(files.map(contentOf));
      entries.push([path, `${digest(contents)} ${files.join(', ')}`]);
    } else entries.push([path, digest(after)]);
  }
  const rest = entries.splice(keysMax);
  if (rest.length > 0) entries.push([`${rest[0][0]} or a later setting`, digest(rest)]);
  return Object.fromEntries(entries);
}

/** Each node chooses its own threads. Older nodes report the defaults beside `threads.flows`. */
function withoutThreads(config: Config): Config {
  if (!demandsThreads(config)) return config;
  const { threads, ...rest } = config;
  if (threads?.flows === undefined) return rest;
  return { ...rest, threads: { ...threads, homes: 1, doors: 'auto' } };
}

function digest(value: unknown): string {
  return createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 8);
}

async function contentOf(file: string): Promise<string | null> {
  const hash = createHash('sha256');
  try {
    if (!(await stat(file)).isFile()) return null;
    for await (const chunk of createReadStream(file)) hash.update(chunk);
    return hash.digest('hex');
  } catch {
    return null;
  }
}
