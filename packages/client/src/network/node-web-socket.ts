/**
 * The transport over Node's global WebSocket. That class has no method that cuts a connection, so a
 * server that never answers its close frame would keep the process alive. Node reports the socket
 * underneath on diagnostics channels, and this transport destroys it.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import type { Transport } from './transport.ts';
import { webSocketTransport } from './web-socket-transport.ts';

interface Report {
  readonly request: object;
  readonly socket?: Socket;
}

/** Opens the global WebSocket. If it is not Node's own, as in Deno or a mock, it cannot be cut. */
export const nodeWebSocket: Transport = async (url, attempt) => {
  let request: object | undefined;
  let socket: Socket | undefined;
  const onCreate = (report: unknown): void => {
    request = (report as Report).request;
  };
  const onSend = (report: unknown): void => {
    if ((report as Report).request === request) ({ socket } = report as Report);
  };
  // The constructor of the WebSocket creates its request at once, so no other request comes between.
  subscribe('undici:request:create', onCreate);
  subscribe('undici:client:sendHeaders', onSend);
  const opening = webSocketTransport(url, attempt);
  unsubscribe('undici:request:create', onCreate);
  const stream = await opening.finally(() => unsubscribe('undici:client:sendHeaders', onSend));
  return {
    ...stream,
    destroy() {
      stream.destroy();
      socket?.destroy();
    },
  };
};
