/** The status of the cluster, as the HTTP API returns it. */
import type { ClusterStatus } from '@godwit/admin';
import { call } from './request.ts';

export type {
  ClusterNodeStatus as ClusterNode,
  ClusterStatus,
  LogServerStatus as LogServer,
} from '@godwit/admin';

/** Resolves with null for a broker that runs alone. */
export function loadCluster(signal: AbortSignal): Promise<ClusterStatus | null> {
  return call('get /cluster', { signal });
}
