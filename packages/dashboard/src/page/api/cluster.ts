/** The status of the cluster, as the HTTP API returns it. */
import { request } from './request.ts';

export interface ClusterNode {
  readonly name: string;
  readonly role: 'home' | 'door' | 'starting' | 'down';
  readonly link: string | null;
  readonly version: string | null;
  readonly lagRecords: number | null;
  readonly ifItDies: string | null;
}

export interface LogServer {
  readonly url: string;
  readonly name: string;
  readonly version: string;
  readonly state: string;
  readonly isLeader: boolean;
  readonly roomBytes: number | null;
  readonly ifItDies: string | null;
}

interface ClusterHome {
  readonly name: string;
  readonly node: string | null;
  readonly state: string;
  readonly isLeaving: boolean;
  readonly standbys: readonly string[];
}

export interface ClusterStatus {
  readonly name: string;
  readonly nodes: readonly ClusterNode[];
  readonly servers: readonly LogServer[];
  readonly problems: readonly string[];
  /** Absent while the cluster has one home. */
  readonly homes?: readonly ClusterHome[];
  readonly sharesToMove?: number;
}

/** Resolves with null for a broker that runs alone. */
export function loadCluster(signal: AbortSignal): Promise<ClusterStatus | null> {
  return request('GET', '/cluster', { signal });
}
