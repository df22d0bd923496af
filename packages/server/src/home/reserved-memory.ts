/** The memory that a server needs beside its brokers, however little the clients make it hold. */
import { availableParallelism } from 'node:os';
import { defaultStandbys } from '../config/cluster-config.ts';
import type { Config } from '../config/config.ts';
import { doorCount } from '../config/door-count.ts';

/** The code, heap and buffers of the thread of a door, of a standby, or of the flows. */
const threadBytes = 32 * 1024 ** 2;
/** The memory of a password check with the default hash. */
const checkBytes = 19 * 1024 ** 2;
/** Password checks run on the threads of Node's pool. */
const poolThreads = Number(process.env.UV_THREADPOOL_SIZE) || 4;

/** One home's part of the memory for doors, standbys, flows and password checks. */
export function reservedBytes(config: Config): number {
  const homes = config.threads?.homes ?? 1;
  const { flows = [] } = config;
  const flowThreads = flows.some(flow => flow.everyHome) ? homes : Math.min(1, flows.length);
  const threads = doorCount(config, availableParallelism()) + flowThreads;
  const hasPasswords = config.authenticators.some(
    ({ type }) => type === 'password' || type === 'store',
  );
  const atOnce =
    (hasPasswords ? homes * config.auth.checksMax : 0) || Math.min(2, config.admin.users.length);
  // Without this variable, each thread of the pool keeps the memory of its last check.
  const isKept = atOnce > 0 && process.env.MALLOC_MMAP_THRESHOLD_ === undefined;
  const checks = isKept ? poolThreads : Math.min(poolThreads, atOnce);
  const standbys = config.cluster && homes > 1 ? (config.cluster.standbys ?? defaultStandbys) : 0;
  return (threads * threadBytes + checks * checkBytes) / homes + standbys * threadBytes;
}
