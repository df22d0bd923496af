/** The parts of a cluster node that outlive its roles. */
import type { ClusterView } from '@godwit/admin';
import type { Config } from '../config/config.ts';
import type { LoadedConfig } from '../config/config-sources.ts';
import type { CopyFolder } from './copy-folder.ts';
import type { Door } from './door.ts';
import type { HomeWatch } from './home-watch.ts';
import type { LinkPort } from './link-port.ts';
import type { NodeContext } from './node-context.ts';
import type { Peers } from './peers.ts';

export interface NodeParts extends NodeContext {
  readonly door: Door;
  readonly linkPort: LinkPort;
  readonly watch: HomeWatch;
  readonly folder: CopyFolder;
  readonly peers: Peers;
  readonly view: ClusterView;
  /** The configuration that the node's next server starts with. */
  source: Config | LoadedConfig;
  /** Free bytes on the fullest log server, as far as any node knows. */
  roomBytes(): number;
}

export function configOf(source: Config | LoadedConfig): Config {
  return 'again' in source ? source.config : source;
}
