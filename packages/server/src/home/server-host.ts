/** What a server, a thread or a cluster node lends to the home that it runs. */
import type { StorageFacts } from '@godwit/admin';
import type { BrokerOptions, Hooks, Limits } from '@godwit/broker';
import type { FlowsOptions } from '@godwit/flows';
import type { Disk } from '@godwit/storage-local';
import type { Administered } from '../admin/admin-system.ts';
import type { ListenerConfig } from '../config/config.ts';
import type { ConfigIssue } from '../config/config-error.ts';
import type { NewEngine, StoragePart } from '../data/open-storage.ts';
import type { FrontEnd } from '../listeners/front-end.ts';

export interface ServerHost {
  /** The host opens and closes these listeners; the home only serves their connections. */
  readonly front: FrontEnd;
  /** Used in place of the folder `storage.dataDir`. */
  readonly disk?: Disk | undefined;
  /** Identifies the cluster's data across takeovers. Adopted data gets a new id. */
  readonly dataId?: string | undefined;
  /** Returns the problems of the database behind `disk`. Absent in a cluster. */
  readonly database?: () => StorageFacts['database'];
  /** How long the wills of the previous home's clients wait for those clients to return. */
  readonly willGraceMs?: number;
  /** Default: the first and only home. */
  readonly home?: HomeRole | undefined;
  /** Resolves when the host gives the home up. A start that waits for the first home then fails. */
  readonly givenUp?: Promise<unknown>;
  readonly standIns?: StandIns;
  /**
   * Called when the home has reloaded the configuration.
   * @param issues takes the problems that fail the reload, but have not stopped it
   */
  changeListeners(wanted: readonly ListenerConfig[], issues: ConfigIssue[]): Promise<void>;
}

/** Replaces the parts of a home that need real time or threads, so that it can run in a simulation. */
export interface StandIns {
  readonly newEngine: NewEngine;
  readonly flows: Pick<FlowsOptions, 'clock' | 'random' | 'runner'>;
  /** Returns the hooks that the broker gets in place of the home's own. */
  hooks(own: Hooks): NonNullable<BrokerOptions['hooks']>;
}

/** A home's place among the homes, each of which has a share of the sessions. */
export interface HomeRole {
  /** Only the first home runs the parts that must run once: whole flows, bridges and `$SYS` topics. */
  readonly isFirst: boolean;
  /** The home queues the messages for the flows, even if it does not run them. Default: `isFirst`. */
  readonly hasReaders?: boolean;
  /** The home only moves its data to other homes, and runs no parts of flows. */
  readonly isOffline?: boolean;
  /** Added to the options of the home's broker. */
  readonly brokerOptions?: Partial<BrokerOptions>;
  /** Set if the homes divide one data directory. */
  readonly storagePart?: StoragePart;
  /** Returns this home's part of the limits that hold for all homes together. */
  limitsOf?(limits: Partial<Limits>): Partial<Limits>;
  /** Called when the broker exists, before its data is read. */
  onCreated?(server: Administered): Promise<void>;
  /** Called when the data is read, before flows and `$SYS` topics start. */
  onRecovered?(server: Administered): Promise<void>;
}
