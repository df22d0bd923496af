/** Opens a listener of any type from its configuration. */

import { resolve } from 'node:path';
import type { CertificateInfo } from '@godwit/admin';
import type { ByteStream } from '@godwit/transport';
import {
  listenUnix,
  listenWebSocket,
  type TlsListener,
  type TlsServerOptions,
} from '@godwit/transport/node';
import { defaultWebSocketPath, type ListenerConfig } from './config/config.ts';
import { FrequentLog } from './log/frequent-log.ts';
import type { Log } from './log/log.ts';
import { openTcp } from './open-tcp.ts';
import { openTls } from './open-tls.ts';
import { allowsOrigin } from './origins.ts';
import type { ServerMetrics } from './server-metrics.ts';

export interface OpenListener {
  /**
   * For example `mqtt://127.0.0.1:1883`, `wss://127.0.0.1:8443/mqtt`, `unix:///run/godwit.sock`.
   */
  readonly url: string;
  /** Whether the listener uses the native driver; undefined if that driver does not apply. */
  readonly isNative?: boolean;
  close(): Promise<void>;
  /** The certificates in use; absent without TLS. */
  readonly certificates?: () => readonly CertificateInfo[];
  /** The listener's certificate and revocation list files, if any. */
  readonly files: readonly string[];
  /**
   * Reloads the certificates; null if the listener has none.
   *
   * @throws Error if the new certificates are unusable; the old ones stay in use
   */
  readonly reload: (() => Promise<void>) | null;
}

interface Handlers {
  readonly onAcceptError: (error: Error) => void;
  readonly onHandshakeError: (error: Error, remoteAddress: string) => void;
}

/** @throws Error from the system or OpenSSL, or for an unusable file */
export async function openListener(
  config: ListenerConfig,
  log: Log,
  metrics: ServerMetrics,
  onStream: (stream: ByteStream) => void,
  onHandshakeError?: Handlers['onHandshakeError'],
): Promise<OpenListener> {
  const { type } = config;
  const often = new FrequentLog(log);
  const handlers: Handlers = {
    onAcceptError(error) {
      metrics.acceptErrors += 1;
      often.write('error', 'cannot accept a connection', { error: error.message });
    },
    onHandshakeError(error, remoteAddress) {
      metrics.handshakesFailed += 1;
      onHandshakeError?.(error, remoteAddress);
      log.debug('handshake failed', { type, remoteAddress, error: error.message });
    },
  };
  const { host, port, fd, backlog, proxyProtocol, handshakeTimeoutMs, handshakesMax } = config;
  const arrivals = { proxyProtocol, handshakeTimeoutMs, handshakesMax };
  const options = { host, port, fd, backlog, ipv6Only: config.ipv6Only, ...arrivals, ...handlers };
  switch (type) {
    case 'mqtt': {
      const { address, close, isNative } = await openTcp(config.driver, options, log, onStream);
      return { url: `mqtt://${address}`, isNative, close, files: [], reload: null };
    }
    case 'unix': {
      const { path = '', mode } = config;
      const bits = mode === undefined ? undefined : Number.parseInt(mode, 8);
      const { close } = await listenUnix({ ...options, path, mode: bits }, onStream);
      return { url: `unix://${resolve(path)}`, close, files: [], reload: null };
    }
    case 'mqtts': {
      const tls = await tlsOptions(config);
      const listener = await openTls(config.driver, { ...options, tls }, log, onStream);
      const { address, isNative } = listener;
      return { ...(await secured(`mqtts://${address}`, listener, config, tls)), isNative };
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
        ...(type === 'wss' && { tls: await tlsOptions(config) }),
      };
      const listener = await listenWebSocket(wishes, onStream);
      const url = `${type}://${listener.address}${path === '*' ? defaultWebSocketPath : path}`;
      if (wishes.tls) return await secured(url, listener, config, wishes.tls);
      return { url, close: listener.close, files: [], reload: null };
    }
  }
}

async function secured(
  url: string,
  listener: TlsListener,
  config: ListenerConfig,
  tls: TlsServerOptions,
): Promise<OpenListener> {
  const { certificateDates } = await import('./config/certificate-dates.ts');
  let certificates = certificateDates(config, tls);
  const { tlsFilesOf } = await import('./config/tls-files.ts');
  return {
    url,
    close: () => listener.close(),
    files: tlsFilesOf(config),
    certificates: () => certificates,
    async reload() {
      const renewed = await tlsOptions(config);
      listener.updateSecureContext(renewed);
      certificates = certificateDates(config, renewed);
    },
  };
}

/** Imports the certificate code lazily, so that only TLS listeners pay for it. */
async function tlsOptions(config: ListenerConfig): Promise<TlsServerOptions> {
  const { credentialsOf } = await import('./config/tls-files.ts');
  const { minVersion, ciphers, curves, ca = config.caFolder, requireClientCert = false } = config;
  return {
    ...credentialsOf(config),
    minVersion,
    ciphers,
    curves,
    requestClientCert: requireClientCert || (ca !== undefined && 'optional'),
  };
}
