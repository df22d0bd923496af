export { firstHomeKey, type ServerState } from '@godwit/storage-local/replicated';
export type { HomeLogs } from './home-logs.ts';
export { NatsLogs, type NatsOptions } from './nats-logs.ts';
export {
  inspectServer,
  isSupportedVersion,
  type ServerStorage,
  versionMin,
} from './server-checks.ts';
export { type ServerConfigOptions, serverConfig } from './server-config.ts';
