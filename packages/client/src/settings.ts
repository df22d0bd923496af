/** The options as one flat object for the engine. Defaults are applied where they are used. */
import type { ConnectPacket } from '@godwit/protocol/client';
import type { CloseOptions } from './call-options.ts';
import type { ClientOptions, QueueOptions, ReconnectOptions } from './options.ts';

/** What a set of names belongs to: the options of the client or of a call, or the events. */
export type NameKind = 'client' | 'publish' | 'subscribe' | 'each' | 'close' | 'call' | 'event';

export type Settings = ClientOptions &
  QueueOptions &
  ReconnectOptions & { outbound?: 'auto' | 'off' };

/** Hooks that validate options. They do nothing until `@godwit/client/explain` is imported. */
export const checks: {
  of(settings: Settings): void;
  close(options: CloseOptions, connect: ConnectPacket): void;
  names(kind: NameKind, given: object): void;
} = { names: () => {}, of: () => {}, close: () => {} };

/** @throws the errors of `checks` */
export function settings(options: ClientOptions): Settings {
  const { queue, reconnect, topicAliases } = options;
  const flat = { ...options, ...queue, ...reconnect, ...topicAliases };
  checks.names('client', options);
  checks.of(flat);
  return flat;
}
