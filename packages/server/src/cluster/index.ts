export { isSupportedVersion, serverConfig, versionMin } from '@godwit/cluster-nats';
export type { ClusterConfig } from '../config/cluster-config.ts';
export { adoptData } from './adopt.ts';
export { backUpData } from './backup.ts';
export { ClusterNode } from './cluster-node.ts';
export { logServerConfig } from './log-server-config.ts';
export { ClusterRefusal } from './node-context.ts';
