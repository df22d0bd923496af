export { isSupportedVersion, serverConfig, versionMin } from '@godwit/cluster-nats';
export type { ClusterConfig } from '../config/cluster-config.ts';
export { adoptData } from './backup/adopt.ts';
export { backUpData } from './backup/backup.ts';
export { ClusterNode, type NodeOptions } from './cluster-node.ts';
export { logServerConfig } from './membership/log-server-config.ts';
export { ClusterRefusal } from './membership/node-context.ts';
