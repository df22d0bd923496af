/** What an admin listener is about, as the program around the broker hands it in. */

import type { Broker, Hooks } from '@godwit/broker';
import type { Clock } from '@godwit/runtime';
import type { CertificateInfo } from './certificates.ts';
import type { ClusterView } from './cluster-view.ts';
import type { Configuration } from './configuration.ts';
import type { Explanation, Question } from './explanation.ts';
import type { FlowControl } from './flow-control.ts';

/** What can be heard; see the broker's hooks of the same names. */
export type Observer = Pick<Hooks, 'onConnect' | 'onDisconnect' | 'onSubscribe' | 'onUnsubscribe'>;

/** Who may connect, as far as that can be changed while the server runs. */
export interface UserDirectory {
  list(): Generator<UserInfo, void, undefined>;
  get(name: string): UserInfo | undefined;
  /**
   * Adds a user or changes one. Resolves when that is stored, with whether the user is new.
   * @throws RangeError for what cannot be
   */
  put(name: string, change: UserChange): Promise<boolean>;
  /** Resolves with false when there is none of this name. */
  remove(name: string): Promise<boolean>;
}

export interface UserInfo {
  readonly name: string;
  readonly groups: readonly string[];
}

/** What is absent stays as it is. */
export interface UserChange {
  readonly password?: string | undefined;
  readonly groups?: readonly string[] | undefined;
}

export interface AccessRule {
  /** Where it stands, as `acl.toml:12`. */
  readonly place: string;
  readonly isDeny: boolean;
  readonly actions: readonly string[];
  readonly topics: readonly string[];
  readonly qosMax: number;
  readonly retain: boolean | undefined;
  readonly shared: boolean | undefined;
  /** Whom it is about, by the keys of a rule; empty: everybody. */
  readonly subject: Readonly<Record<string, unknown>>;
}

export interface AdminSystem {
  readonly broker: Broker;
  readonly clock: Clock;
  readonly version: string;
  /** Absent for a server that runs alone. */
  readonly cluster?: ClusterView;
  /** Where clients connect. */
  urls(): readonly string[];
  /** Whether TCP is carried by what is compiled for this system. */
  isNative(): boolean;
  readonly configuration: Configuration;
  /** Null where nobody asks it who may connect. */
  readonly users: UserDirectory | null;
  /** The access rules, in the order in which they are asked; null: everything is allowed. */
  rules(): readonly AccessRule[] | null;
  /** What a client would be answered now. */
  explain(question: Question): Promise<Explanation>;
  /** What is wrong now that somebody has to mend, as a certificate that cannot be read: for people. */
  faults(): readonly string[];
  /** The certificates that the listeners use. */
  certificates?(): readonly CertificateInfo[];
  /** Whether changes of alarms are published to `$SYS/alarms`. */
  publishesAlarms?(): boolean;
  /** Null while the server has no flows. */
  flows?(): FlowControl | null;
  /** Flows are configured, but the server has not loaded them yet. */
  areFlowsLoading?(): boolean;
  /** What the storage engine counts, by name; null without one. */
  engineStats(): Readonly<Record<string, number>> | null;
  /** What the server counts beside its broker, by name. */
  serverStats(): Readonly<Record<string, number>>;
  /** @returns a function that has `observer` hear nothing more */
  observe(observer: Observer): () => void;
  /** Takes a line about what somebody did. */
  audit(message: string, fields: Readonly<Record<string, unknown>>): void;
}
