/** Brings a data directory into a cluster: that of a single broker, a node's copy, or a backup. */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { NatsLogs } from '@godwit/cluster-nats';
import { systemClock as clock } from '@godwit/runtime';
import { NodeDisk, verifyData } from '@godwit/storage-local';
import {
  emptyHome,
  HomeLease,
  isLocked,
  pause,
  readHome,
  SUPERBLOCK,
  uploadData,
} from '@godwit/storage-local/replicated';
import { type ClusterConfig, pemFiles } from '../config/cluster-config.ts';
import { readNodeCertificates } from '../config/node-certificates.ts';
import { readMarker } from '../copy-marker.ts';
import { checkServers } from './check-servers.ts';
import { ClusterRefusal } from './node-context.ts';

const claimsMax = 100;
const claimRetryMs = 50;

/**
 * Uploads `folder`, which no broker may be using and which stays as it is. Nodes may be running.
 *
 * @param replace discards the data that the cluster has; otherwise it must never have had a home
 * @returns the bytes uploaded
 */
export async function adoptData(
  cluster: ClusterConfig,
  folder: string,
  replace: boolean,
): Promise<number> {
  if (!existsSync(join(folder, SUPERBLOCK))) {
    throw new Error(`${folder} is not a data directory: it has no ${SUPERBLOCK}`);
  }
  const source = await NodeDisk.open(folder);
  const [problem] = await verifyData(source);
  if (problem !== undefined)
    throw new Error(`${join(folder, problem.file)} is damaged: ${problem.what}`);
  const unlock = await source.lock();
  const logs = new NatsLogs({ ...cluster, tls: pemFiles(cluster), clock });
  try {
    await logs.home.create();
    const { faults, rooms } = await checkServers(cluster, logs);
    if (faults.length > 0) throw new ClusterRefusal(faults.join('\n'));
    await checkRoom(source, Math.min(...Object.values(rooms)));
    const lease = await claim(cluster, logs, (await readMarker(folder)) ?? randomUUID(), replace);
    return await uploadData(source, logs, lease, clock);
  } finally {
    await logs.close();
    unlock();
  }
}

async function checkRoom(source: NodeDisk, roomBytes: number): Promise<void> {
  let bytes = 0;
  for (const name of await source.list()) bytes += (await stat(join(source.name, name))).size;
  if (bytes <= roomBytes) return;
  throw new ClusterRefusal(
    `the data takes ${bytes} bytes, but a log server has only ${roomBytes} free`,
  );
}

/** @param clusterId used if the log servers know no cluster of this name */
async function claim(
  cluster: ClusterConfig,
  logs: NatsLogs,
  clusterId: string,
  replace: boolean,
): Promise<HomeLease> {
  const ca = readNodeCertificates(cluster)?.authorities ?? [];
  const changes = { phase: 'adopting', node: '', link: '', dataId: randomUUID(), ca } as const;
  for (let attempt = 1; ; attempt += 1) {
    // A log that was just created may not answer reads yet; the append shows whether it is empty.
    const read = await readHome(logs.home, clock).catch(error => {
      if (error.code !== 'io') throw error;
    });
    const seen = read ?? emptyHome(clusterId);
    if (seen.record.superblock !== '' && !replace) {
      throw new ClusterRefusal(`the cluster "${cluster.name}" has data; --replace discards it`);
    }
    try {
      return await HomeLease.claim(logs.home, clock, seen, changes);
    } catch (error) {
      if (!isLocked(error) || attempt === claimsMax) throw error;
    }
    await pause(clock, claimRetryMs);
  }
}
