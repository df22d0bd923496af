/** Everything that a cluster node needs of its log servers: all logs, and channels to the other nodes. */
import type { Logs, ReplicatedLog } from './replicated-log.ts';

/** The key of the home that every cluster has. */
export const firstHomeKey = '0';

/** A log server as this node sees it. Name, id and version are empty until the first contact. */
export interface ServerState {
  readonly url: string;
  readonly name: string;
  /** Changes when the server restarts. */
  readonly id: string;
  readonly version: string;
  /** Why the server cannot be reached; null while it is connected. */
  readonly error: string | null;
  readonly isSlow: boolean;
  /** The latest ping is taking, or took, as much longer than usual as a lost packet costs. */
  readonly isLate?: boolean;
  readonly hasJetStream: boolean;
  readonly payloadBytesMax: number;
}

/** One server's part in a log. */
export interface Replica {
  /** The name of the server. */
  readonly server: string;
  /** `behind`: it runs, but lacks recent records. `down`: the leader does not hear from it. */
  readonly state: 'current' | 'behind' | 'down';
}

/** The servers that really hold a log. */
export interface ReplicaSet {
  readonly leader: string;
  /** All members, the leader included. A majority of them has to confirm each append. */
  readonly replicas: readonly Replica[];
  /** The number of members that the log is set to have. */
  readonly wanted: number;
  /** The servers are still carrying out a change of the members. */
  readonly isChanging: boolean;
}

/** Consecutive records of one replica, without their contents. */
export interface ScannedRecords {
  readonly numbers: readonly number[];
  readonly bytes: number;
}

export interface ClusterLog extends ReplicatedLog {
  /** Unique among the logs on these servers. */
  readonly name: string;
  /** Whether a leader takes appends now. */
  isWritable(): Promise<boolean>;
  /** Rejects while the log has no leader. */
  replicas(): Promise<ReplicaSet>;
  /** Has one server read and verify its own records, from `from` up to its last one. */
  scan(server: string, from: number): AsyncIterable<ScannedRecords>;
  moveLeader(server: string): Promise<void>;
  /** Sets the number of members. A new member copies the log from the leader. */
  resize(count: number): Promise<void>;
  /** Deletes a server's replica, and with it one of the log's `wanted` members. */
  drop(server: string, wanted: number): Promise<void>;
  /** Moves a server's replica to a server that has none. */
  replace(server: string): Promise<void>;
}

/** The logs of one home. */
export interface HomeLogs extends Logs {
  readonly home: ClusterLog;
  of(prefix: string): ClusterLog;
  /**
   * Moves the leaders of the logs off slow and avoided servers, and off the server named `own`, so
   * that one machine's death does not cost both a takeover and an election.
   *
   * @returns the names of the servers that lead a log, and of those that are behind in one.
   *   With `error`, some logs have failed and are left out.
   */
  placeLeaders(
    prefixes: readonly string[],
    own: string,
  ): Promise<{
    readonly leaders: readonly string[];
    readonly behind: readonly string[];
    readonly error?: unknown;
  }>;
}

/** What a node receives from the other nodes. */
export interface NodeInbox {
  /** Receives what any node passes to `announce`, possibly several times. */
  readonly onAnnouncement?: (text: string) => void;
  /** Receives what any reader passes to `reportHole`. */
  readonly onHole?: (log: string, number: number) => void;
  /** Answers `ask` for one node. If `answer` rejects, the request times out. */
  readonly responder?: { readonly node: string; answer(text: string): Promise<string> };
}

/** One node's connection to the log servers. Its inherited members are the logs of the first home. */
export interface ClusterLogs extends HomeLogs {
  /** Says which homes exist, and which sessions each has. */
  readonly shares: ClusterLog;
  readonly servers: readonly ServerState[];
  /** Why connected servers are unfit for a cluster. */
  readonly faults: readonly string[];
  /** The names of the servers that should lead no log. The first should get no requests either. */
  avoided?: readonly string[];
  /** @param key lower-case letters, digits and hyphens */
  ofHome(key: string): HomeLogs;
  /**
   * Deletes the logs of removed homes. Those of the first home always stay.
   * @param keysInUse called after the logs are listed, so that a home that is added later is safe
   */
  removeUnusedHomes(keysInUse: () => Promise<readonly string[]>): Promise<void>;
  /** Sends `text` to all nodes. It needs no quorum, is not stored, and may be lost. */
  announce(text: string): void;
  /** Resolves with the answer of a node's `responder`. Rejects with `EngineError`, `io`. */
  ask(node: string, text: string): Promise<string>;
  close(): Promise<void>;
}
