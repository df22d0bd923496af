/** Binds the socket of a listener of any type. It reads no files, so any thread can call it. */

import { resolve } from 'node:path';
import { affordable } from '@godwit/runtime/memory';
import { reservedFiles } from '@godwit/runtime/open-files';
import type { ByteStream } from '@godwit/transport';
import { handshakesMaxDefault } from '@godwit/transport/internal';
import { listenUnix, type TlsServerOptions } from '@godwit/transport/node';
import { defaultWebSocketPath, type ListenerConfig } from '../config/config.ts';
import type { Log } from '../log/log.ts';
import { openTcp } from './open-tcp.ts';
import { openTls } from './open-tls.ts';
import { openWebSocket } from './open-web-socket.ts';
import { allowsOrigin } from './origins.ts';

export interface BindOptions {
  /** Set for the types `mqtts` and `wss`. */
  readonly tls: TlsServerOptions | undefined;
  /** Lets several threads listen on the port. */
  readonly reusePort?: boolean;
  readonly log: Log;
  readonly onStream: (stream: ByteStream) => void;
  readonly onAcceptError: (error: Error) => void;
  readonly onHandshakeError: (error: Error, remoteAddress: string) => void;
}

export interface BoundListener {
  /** For example `mqtt://127.0.0.1:1883`, `wss://127.0.0.1:8443/mqtt`, `unix:///run/a.sock`. */
  readonly url: string;
  /** Whether the listener uses the native driver; undefined if that driver does not apply. */
  readonly isNative?: boolean | undefined;
  close(): Promise<void>;
  /** @throws Error if the new certificates are unusable; the old ones stay in use */
  updateSecureContext?(tls: TlsServerOptions): void | Promise<void>;
}

export type Bind = (config: ListenerConfig, options: BindOptions) => Promise<BoundListener>;

/** Estimated memory of one unfinished TLS handshake, in bytes. */
const handshakeBytes = 64 * 1024;

/** A listener's `handshakesMax`, or fewer if so many TLS handshakes would not fit into the memory. */
export function handshakesMaxOf({
  type,
  handshakesMax = handshakesMaxDefault,
}: ListenerConfig): number {
  const isTls = type === 'mqtts' || type === 'wss';
  return isTls ? affordable(handshakesMax, handshakeBytes) : handshakesMax;
}

/** @throws Error from the system or OpenSSL */
export async function bindListener(
  config: ListenerConfig & { readonly isLinkPort?: boolean },
  { tls, log, onStream, ...rest }: BindOptions,
): Promise<BoundListener> {
  const { type, host, port, fd, backlog, proxyProtocol, handshakeTimeoutMs, isLinkPort } = config;
  const handshakes = { proxyProtocol, handshakeTimeoutMs, handshakesMax: handshakesMaxOf(config) };
  const place = { host, port, fd, backlog, ipv6Only: config.ipv6Only };
  // The links of a cluster must not wait for clients to leave.
  const options = {
    ...place,
    ...handshakes,
    reservedFiles: isLinkPort ? 0 : reservedFiles,
    ...rest,
  };
  switch (type) {
    case 'mqtt': {
      const listener = await openTcp(config.driver, options, log, onStream);
      return { ...listener, url: `mqtt://${listener.address}` };
    }
    case 'unix': {
      const { path = '', mode } = config;
      const bits = mode === undefined ? undefined : Number.parseInt(mode, 8);
      const { close } = await listenUnix({ ...options, path, mode: bits }, onStream);
      return { url: `unix://${resolve(path)}`, close };
    }
    case 'mqtts': {
      const listener = await openTls(config.driver, { ...options, tls: tls! }, log, onStream);
      return { ...listener, url: `mqtts://${listener.address}` };
    }
    default: {
      const { path = defaultWebSocketPath, origins = [], messageBytesMax, forwardedFor } = config;
      const wishes = {
        ...options,
        path,
        messageBytesMax,
        forwardedFor,
        allowsOrigin: (origin: string, host: string, isProved: boolean) =>
          allowsOrigin(origins, origin, host, isProved),
        ...(tls && { tls }),
      };
      const listener = await openWebSocket(config.driver, wishes, log, onStream);
      const url = `${type}://${listener.address}${path === '*' ? defaultWebSocketPath : path}`;
      return { ...listener, url };
    }
  }
}
