export type { Listener } from '@godwit/transport';
export type { ListenUrlOptions, UpgradeOptions, UrlListener } from '@godwit/transport/node';
export { createBroker, EmbeddedBroker, startBroker } from './embedded-broker.ts';
