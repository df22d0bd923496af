/** What the engine goes by: the options in one flat object. Defaults stand where they are used. */
import type { ConnectPacket } from '@godwit/protocol/client';
import type { CloseOptions } from './call-options.ts';
import type { ClientOptions, QueueOptions, ReconnectOptions } from './options.ts';

export type Settings = ClientOptions &
  QueueOptions &
  ReconnectOptions & { outbound?: 'auto' | 'off' };

/**
 * Hears of the settings of every client, and of what `close` is given, and may refuse them:
 * `@godwit/client/explain` does.
 */
export const checks: {
  of(settings: Settings): void;
  close(options: CloseOptions, connect: ConnectPacket): void;
} = { of: () => {}, close: () => {} };

/** @throws what `checks` does */
export function settings(options: ClientOptions): Settings {
  const { queue, reconnect, topicAliases } = options;
  const flat = { ...options, ...queue, ...reconnect, ...topicAliases };
  checks.of(flat);
  return flat;
}
