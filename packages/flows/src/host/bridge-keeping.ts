/**
 * Decides how a bridge's flow keeps each message. A message needs no disk if it has QoS 0 on its way
 * in, or if `whenOffline` would skip it after a restart anyway. See docs/adr/0066-bridge-mode.md.
 */
import type { Keeping, MessageInit } from '@godwit/broker';
import type { FlowSettings } from '../config/settings.ts';

/** The connection to the flow's target. It is `starting` until the first attempt has ended. */
export type TargetState = 'starting' | 'up' | 'down';

type Flags = Pick<MessageInit, 'qos' | 'retain'>;

/** The remote forgets a message that is acknowledged, so even autosave must not delay its sync. */
export function incomingKeeping(flow: FlowSettings, message: Flags): Keeping {
  return flow.qos === 0 || message.qos === 0 ? 'memory' : 'sync';
}

export function outgoingKeeping(flow: FlowSettings, message: Flags, target: TargetState): Keeping {
  const qos = Math.min(flow.qos ?? message.qos, message.qos);
  const skips = flow.whenOffline === 'skip' || (flow.whenOffline === 'skip-qos0' && qos === 0);
  if (!skips) return 'sync';
  if (!(flow.retain ?? message.retain)) return target === 'down' ? 'skip' : 'memory';
  // The last retained value from an outage is sent later, even after a restart.
  if (qos > 0) return 'sync';
  return target === 'up' ? 'memory' : 'save';
}
