/**
 * The policy on topics with control characters and non-characters. MQTT lets a receiver treat them
 * as malformed (Section 1.5.4), and Mosquitto's client library does: it drops its connection.
 */
import { hookClient } from '../hooks/hook-arguments.ts';
import type { HookRunner } from '../hooks/hook-runner.ts';
import type { ClientInfo } from '../hooks/hook-types.ts';
import type { AsyncHooks } from '../hooks/hooks.ts';
import { hasControlCharacter } from './topic-text.ts';

export interface ControlContext {
  readonly refusesControlCharacters: boolean;
  readonly hooks: AsyncHooks;
  readonly hookRunner: HookRunner;
}

export const controlCharacterFault =
  'the topic has a control character, and topics.controlCharacters is "refuse"';

/**
 * Whether a message may have this topic. An allowed control character is reported to the hook.
 * @param client null for a message of the embedding program, the HTTP API or a flow
 */
export function admitsTopic(
  { refusesControlCharacters, hooks, hookRunner }: ControlContext,
  client: ClientInfo | null,
  topic: string,
): boolean {
  if (!hasControlCharacter(topic)) return true;
  if (refusesControlCharacters) return false;
  hookRunner.notify('onControlCharacter', client, () =>
    hooks.onControlCharacter?.(client && hookClient(client), topic),
  );
  return true;
}
