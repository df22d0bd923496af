export type { HomeLogs } from './home-logs.ts';
export { firstHomeKey, NatsLogs, type NatsOptions } from './nats-logs.ts';
export {
  inspectServer,
  isSupportedVersion,
  type ServerStorage,
  versionMin,
} from './server-checks.ts';
export { type ServerConfigOptions, serverConfig } from './server-config.ts';
export type { ServerState } from './server-pool.ts';
