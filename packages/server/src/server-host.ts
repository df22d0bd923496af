/** What a cluster node lends to the server that it runs while it is the active node. */
import type { Disk } from '@godwit/storage-local';
import type { ListenerConfig } from './config/config.ts';
import type { FrontEnd } from './front-end.ts';

export interface ServerHost {
  /** The host opens and closes these listeners; the server only serves their connections. */
  readonly front: FrontEnd;
  /** Used in place of the folder `storage.dataDir`. */
  readonly disk: Disk;
  /** Identifies the cluster's data across takeovers. Adopted data gets a new id. */
  readonly dataId: string;
  /** How long the wills of the previous server's clients wait for those clients to return. */
  readonly willGraceMs: number;
  /** Called when the server has reloaded the configuration. */
  changeListeners(wanted: readonly ListenerConfig[]): Promise<void>;
}
