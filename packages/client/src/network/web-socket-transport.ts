/**
 * The transport over the standard WebSocket of browsers, Node, Deno and Bun. That API has no drain
 * event, so `bufferedAmount` is polled while it is high.
 */

import * as limits from '../limits.ts';
import { listen } from '../listen.ts';
import { defaultClock } from './page-clock.ts';
import type { ClientStream, Transport } from './transport.ts';

/** Opens a `ws:` or `wss:` URL. Credentials in the URL are for MQTT and stay out of the request. */
export const webSocketTransport: Transport = async (url, { signal }) =>
  // [MQTT-6.0.0-3] The handshake fails unless the server selects the subprotocol.
  openWebSocket(
    new WebSocket(`${url.protocol}//${url.host}${url.pathname}${url.search}`, ['mqtt']),
    signal,
  );

/** Resolves with the stream of a connecting WebSocket once it is open. */
export const openWebSocket = (socket: WebSocket, signal: AbortSignal): Promise<ClientStream> =>
  new Promise((resolve, reject) => {
    socket.binaryType = 'arraybuffer';
    socket.onclose = () => reject(signal.reason ?? new Error('the WebSocket failed'));
    socket.onopen = () => resolve(streamOf(socket));
    listen(signal, 'abort', () => socket.close());
  });

export function streamOf(socket: WebSocket): ClientStream {
  const destroy = (): void => {
    socket.onmessage = null;
    socket.close();
  };
  return {
    open({ onData, onClose }) {
      socket.onmessage = ({ data }) => {
        // [MQTT-6.0.0-1]
        if (typeof data === 'string') destroy();
        else onData(new Uint8Array(data));
      };
      socket.onclose = ({ wasClean }) => {
        onClose(wasClean ? null : new Error('the WebSocket failed'));
      };
    },
    write(bytes, done) {
      for (let at = 0; at < bytes.length; at += limits.webSocketSendBytesMax) {
        // `send` copies the bytes.
        socket.send(
          bytes.subarray(at, at + limits.webSocketSendBytesMax) as Uint8Array<ArrayBuffer>,
        );
      }
      const poll = (): void => {
        const isBusy =
          socket.readyState === 1 && socket.bufferedAmount > limits.webSocketBufferedBytesMax;
        if (isBusy) defaultClock().after(limits.webSocketPollMs, poll);
        else done?.();
      };
      if (done) poll();
    },
    end: () => socket.close(),
    destroy,
  };
}

/** @throws TypeError unless the URL is `ws:` or `wss:` */
export function requireWebSocket({ protocol }: URL): void {
  if (/^wss?:$/.test(protocol)) return;
  throw new TypeError(`${protocol} needs '@godwit/client/node'`);
}

/** The name of a given option that the standard WebSocket cannot honour, if there is one. */
export function nodeOptionIn(options: object): string | undefined {
  return ['tls', 'headers', 'proxy'].find(name => Reflect.get(options, name) != null);
}
