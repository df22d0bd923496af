/** Picks the settings of a listener that the broker enforces. */
import type { EntranceOptions } from '@godwit/broker';
import type { ListenerConfig } from '../config/config.ts';

export function entranceOptions(listener: ListenerConfig): EntranceOptions {
  return {
    name: listener.name,
    ack: listener.ack,
    connectionsMax: listener.connectionsMax,
    connectsPerSecond: listener.connectsPerSecond,
    protocolVersions: listener.protocolVersions,
    allowEmptyClientId: listener.allowEmptyClientId,
    assignedClientIdPrefix: listener.assignedClientIdPrefix,
    requiredClientIdPrefix: listener.requiredClientIdPrefix,
    ignoreEmptyUsername: listener.ignoreEmptyUsername,
    usernameAsClientId: listener.usernameAsClientId,
    mountPoint: listener.mountPoint,
    mountResponseTopics: listener.mountResponseTopics,
  };
}
