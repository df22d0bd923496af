/** Adds MQTT over WebSocket to an application's existing HTTP server. */
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, Server } from 'node:http';
import type { Socket } from 'node:net';
import { type ArrivalOptions, PendingHandshakes } from '../socket/pending-handshakes.ts';
import type { ByteStream } from '../stream/byte-stream.ts';
import { refuseUpgrade, type Upgrade, upgradeOnlyToWebSockets } from './upgrade.ts';
import { type UpgradeOptions, Upgrades } from './upgrades.ts';

/** Options for taking WebSockets from an existing HTTP server. */
export interface AttachOptions extends UpgradeOptions, Omit<ArrivalOptions, 'proxyProtocol'> {}

type OnUpgrade = (request: IncomingMessage, socket: Socket, head: Buffer) => void;

/** The attachments of all servers, by their `upgrade` listener. */
const attached = new WeakMap<object, Upgrades>();

/** Implements `attachWebSocket`, which is documented in listen-on-demand.ts. */
export function attachWebSocket(
  server: Server,
  options: AttachOptions,
  onStream: (stream: ByteStream) => void,
): () => void {
  const upgrades = new Upgrades(options);
  const handshakes = new PendingHandshakes(options);
  const onUpgrade: OnUpgrade = (request, socket, head) => {
    if (upgrades.isFor(request)) {
      // An earlier listener of the application may have refused the request.
      if (!socket.writable) return;
      upgrades.accept({ request, socket, head, handshake: handshakes.add(socket) }, onStream);
      return;
    }
    // If no other listener can take the request, one of ours must refuse it, or it would hang.
    const listeners = server.listeners('upgrade');
    const isNobodys = listeners.every(other => attached.get(other)?.isFor(request) === false);
    if (isNobodys && listeners[0] === onUpgrade) refuseUpgrade(socket, 404);
  };
  attached.set(onUpgrade, upgrades);
  server.on('upgrade', onUpgrade);
  const restore = hideFromWebSocketServers(server, upgrades);
  const hasOtherListeners = (): boolean =>
    server.listeners('upgrade').some(other => !attached.has(other));
  const upgradeAsBefore = upgradeOnlyToWebSockets(server, hasOtherListeners);
  return () => {
    server.off('upgrade', onUpgrade);
    restore();
    upgradeAsBefore();
    handshakes.close();
  };
}

/** Implements `handleWebSocketUpgrade`, which is documented in listen-on-demand.ts. */
export function handleWebSocketUpgrade(
  upgrade: Upgrade,
  options: AttachOptions,
  onStream: (stream: ByteStream) => void,
): void {
  const socket = upgrade.socket as Socket;
  const upgrades = new Upgrades({ ...options, path: options.path ?? '*' });
  // The client may have left, or another listener may have refused the request.
  if (!socket.writable) return;
  upgrades.accept(
    { ...upgrade, socket, handshake: new PendingHandshakes(options).add(socket) },
    onStream,
  );
}

/**
 * Keeps MQTT requests away from the server's other WebSocket servers, which answer every upgrade
 * whatever its path. This is a fallback for programs that do not route upgrades themselves; add no
 * more libraries to it. An event cannot be stopped from inside a listener, so this wraps `emit`.
 * @returns a function that undoes it
 */
function hideFromWebSocketServers(server: EventEmitter, upgrades: Upgrades): () => void {
  const original: EventEmitter['emit'] = Reflect.get(server, 'emit');
  let isActive = true;
  const emit = (event: string | symbol, ...args: unknown[]): boolean => {
    const isMqtt = isActive && event === 'upgrade' && upgrades.isFor(args[0] as IncomingMessage);
    if (!isMqtt) return original.call(server, event, ...args);
    for (const listener of server.rawListeners(event)) {
      if (!isWebSocketServer(listener)) listener.apply(server, args);
    }
    return true;
  };
  server.emit = emit;
  return () => {
    isActive = false;
    if (server.emit === emit) server.emit = original;
  };
}

/** The listener of `ws`: nothing but a call of `this.handleUpgrade`. */
const wsListener = /^[\w$\s(),]+(=>)?[\s{]*this\.handleUpgrade\([\w$\s,]+\)[\s;}]*$/;
/** The listener of `@fastify/websocket`: it hands the socket to Fastify's router. */
const fastifyListener = /\.assignSocket\([\w$]+\)[\s;,]*[\w$]+\.routing\(/;

/**
 * Recognizes the libraries' own listeners by their source, since they carry no other mark; the
 * patterns survive minification. An application's listeners must see MQTT requests, even if they
 * call `handleUpgrade`, because they may check access.
 */
function isWebSocketServer(listener: object): boolean {
  const source = Function.prototype.toString.call(listener);
  return wsListener.test(source) || fastifyListener.test(source);
}
