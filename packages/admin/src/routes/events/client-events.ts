/** Streams client activity as server-sent events. */
import type { ClientInfo } from '@godwit/broker';
import type { AdminSystem, Observer } from '../../admin-system.ts';
import type { EventSource } from '../../http/events.ts';

export function clientEvents(system: AdminSystem): EventSource {
  return send => {
    const stopObserving = system.observe(observerOf(send));
    const stopWatching = system.broker.refusals.watch(entry => send('refused', entry));
    return () => {
      stopObserving();
      stopWatching();
    };
  };
}

function observerOf(send: (event: string, data: object) => void): Observer {
  return {
    onConnect: (client, sessionPresent) => {
      send('connected', { ...described(client), sessionPresent });
    },
    onDisconnect: (client, { reasonCode, byClient }) => {
      send('disconnected', { ...described(client), reasonCode, byClient });
    },
    onSubscribe: ({ clientId, mountPoint }, filter, qos) =>
      send('subscribed', { clientId, mountPoint, filter, qos }),
    onUnsubscribe: ({ clientId, mountPoint }, filter) =>
      send('unsubscribed', { clientId, mountPoint, filter }),
  };
}

function described({
  clientId,
  mountPoint,
  protocolVersion,
  remoteAddress,
  remotePort,
}: ClientInfo): object {
  return { clientId, mountPoint, protocolVersion, remoteAddress, remotePort };
}
