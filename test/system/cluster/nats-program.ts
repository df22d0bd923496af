/**
 * Finds a nats-server that is new enough for a cluster. Debian's stable releases have none, so the
 * package of Debian sid is unpacked into the cache folder; nothing is installed system-wide.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { downloadLogServer, unpackLogServer } from '../../../tools/debian-log-server.ts';
import { cachedFolder } from '../../support/install.ts';

/** Returns the path of the program: `NATS_SERVER` if set. */
export function natsProgram(): string {
  if (process.env.NATS_SERVER) return process.env.NATS_SERVER;
  const folder = cachedFolder(['nats-server/sid'], into => {
    unpackLogServer(downloadLogServer(into), into);
  });
  return ['sbin', 'bin'].map(bin => join(folder, 'usr', bin, 'nats-server')).find(existsSync)!;
}
