/**
 * The transport that every platform has: the WebSocket of browsers, Node, Deno and Bun. It tells
 * nothing of its progress but a number, `bufferedAmount`, which is looked at again and again while
 * it is high.
 */
import { systemClock } from '@godwit/runtime';
import type { ClientStream, Transport } from './transport.ts';

/** Larger blocks go as several messages, for a reader has to keep a message until it is whole. */
const messageBytesMax = 65_536;
/** With more than this waiting, blocks are kept back from their writer. */
const bufferedBytesMax = 262_144;
/** Time between two looks. */
const lookMs = 20;

/**
 * Opens `ws://host:port/path`, or `wss:`; credentials in the URL are for MQTT, and left out of it.
 */
export const webSocketTransport: Transport = async (
  { protocol, host, pathname, search },
  { signal },
) =>
  // [MQTT-6.0.0-3] The handshake fails unless the server selects the subprotocol.
  openWebSocket(new WebSocket(`${protocol}//${host}${pathname}${search}`, ['mqtt']), signal);

/** Resolves with the stream of a connecting WebSocket once it is open. */
export const openWebSocket = (socket: WebSocket, signal: AbortSignal): Promise<ClientStream> =>
  new Promise((resolve, reject) => {
    socket.binaryType = 'arraybuffer';
    socket.onclose = () => reject(signal.reason ?? new Error('the WebSocket broke off'));
    socket.onopen = () => resolve(streamOf(socket));
    signal.addEventListener('abort', () => socket.close());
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
        onClose(wasClean ? null : new Error('the WebSocket broke off'));
      };
    },
    write(bytes, done) {
      for (let at = 0; at < bytes.length; at += messageBytesMax) {
        // it copies the bytes
        socket.send(bytes.subarray(at, at + messageBytesMax) as Uint8Array<ArrayBuffer>);
      }
      const look = (): void => {
        const isBusy = socket.readyState === 1 && socket.bufferedAmount > bufferedBytesMax;
        if (isBusy) systemClock.after(lookMs, look);
        else done?.();
      };
      if (done) look();
    },
    end: () => socket.close(),
    destroy,
  };
}

/** @throws TypeError for a URL of anything else */
export function requireWebSocket({ protocol }: URL): void {
  if (/^wss?:$/.test(protocol)) return;
  throw new TypeError(`${protocol} needs '@godwit/client/node'`);
}
