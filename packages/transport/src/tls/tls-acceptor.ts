/**
 * The server's side of TLS: makes a secured socket of an accepted one. Which certificate it shows
 * follows the name that the client asks for, and can be exchanged while connections are open.
 */

import { constants, X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import {
  createSecureContext,
  createServer,
  type SecureContext,
  type SecureContextOptions,
  type Server,
  type TLSSocket,
} from 'node:tls';
import { Portions, systemClock } from '@godwit/runtime';
import { withSpokenProtocol } from '@godwit/runtime/internal';
import type { PendingHandshake } from '../socket/pending-handshakes.ts';
import { readFront } from '../socket/socket-stream.ts';
import { TicketExpiry } from './ticket-expiry.ts';
import {
  type NodeTlsOptions,
  recordBytesOf,
  type TlsCredentials,
  type TlsServerOptions,
  tlsServerOptions,
} from './tls-options.ts';
import { certificateRefusal, requiresTrust, secureContextOptions } from './tls-rules.ts';

/**
 * Handshakes begun in one turn of the event loop. Each costs up to a millisecond, and those whose clients are
 * waiting already are done together.
 */
const begunAtOnce = 4;

/** Type of the record that a ClientHello is in. */
export const handshakeRecord = 22;

interface NamedContext {
  readonly certificate: X509Certificate;
  readonly context: SecureContext;
  readonly ocspResponse: Buffer | null;
}

export class TlsAcceptor {
  readonly #server: Server;
  readonly #options: TlsServerOptions;
  readonly #onSecure: (socket: TLSSocket, handshake: PendingHandshake) => void;
  /** Handshakes by the addresses of both ends, which link Node's raw and TLS sockets. */
  readonly #handshakes: Map<string, PendingHandshake>;
  readonly #turns: Portions<() => void>;
  /** The turns that will begin a handshake of the listener's backlog. */
  #turnsBooked = 0;
  #contexts: readonly NamedContext[];
  #credentials: TlsCredentials;
  /** Null if the listener asks for no client certificates, or has stopped issuing tickets. */
  #ticketExpiry: TicketExpiry | null;

  /**
   * @param protocol that is spoken inside, for clients that ask (ALPN)
   * @param onSecure gets the secured socket; the pending handshake goes on
   * @throws Error when a certificate, a key, `ca` or `crl` is none, or a key is not its
   *   certificate's
   */
  constructor(
    given: NodeTlsOptions,
    protocol: string,
    onSecure: (socket: TLSSocket, handshake: PendingHandshake) => void,
  ) {
    const options = tlsServerOptions(given);
    this.#options = options;
    this.#onSecure = onSecure;
    this.#handshakes = new Map();
    this.#turns = new Portions(systemClock, begunAtOnce, begin => begin());
    this.#contexts = this.#contextsOf(options);
    this.#credentials = options;
    this.#ticketExpiry = options.requestClientCert ? new TicketExpiry(options) : null;
    this.#server = createServer({
      ...this.#defaultContext(options),
      // Devices built for a cloud offer its name for MQTT, such as `x-amzn-mqtt-ca`.
      ALPNCallback: ({ protocols }) =>
        protocols.includes(protocol) ? protocol : (protocols.find(name => name !== 'h2') ?? 'h2'),
      SNICallback: (name, done) => done(null, this.#contextFor(name)),
      allowHalfOpen: true,
      requestCert: Boolean(options.requestClientCert),
      // Done below: Node would not say whom it has refused, nor why.
      rejectUnauthorized: false,
    });
    this.#server.on('secureConnection', socket => this.#secured(socket));
    this.#server.on('tlsClientError', (error, socket) => this.#failed(error, socket));
    this.#server.on('OCSPRequest', (certificate, _issuer, done) => {
      const isAskedFor = (context: NamedContext): boolean =>
        context.certificate.raw.equals(certificate);
      done(null, this.#contexts.find(isAskedFor)?.ocspResponse ?? null);
    });
  }

  /**
   * Queues the handshake once the client's first record is complete. Starting earlier would cost
   * 100 KB and much of a millisecond for each client that never finishes it.
   */
  accept(handshake: PendingHandshake): void {
    const { socket } = handshake;
    const onEnd = (): void => handshake.lost(new Error('closed before its ClientHello was whole'));
    let notTls: Error | undefined;
    socket.once('end', onEnd);
    readFront(
      socket,
      bytes => {
        if (bytes[0] === handshakeRecord) return isRecordWhole(bytes) ? 0 : undefined;
        notTls = withSpokenProtocol(new Error('does not speak TLS'), bytes);
        return 0;
      },
      () => {
        socket.off('end', onEnd);
        if (handshake.isOver) return;
        if (notTls === undefined) this.#queue(handshake);
        else this.#turns.add(() => handshake.fail(notTls!));
      },
    );
  }

  #queue(handshake: PendingHandshake): void {
    const { backlog } = handshake;
    backlog.add(handshake);
    // Handshakes that were closed while they waited have left their turns behind.
    if (this.#turnsBooked >= backlog.size) return;
    this.#turnsBooked += 1;
    this.#turns.add(() => {
      this.#turnsBooked -= 1;
      const next = backlog.take();
      if (next !== undefined) this.#begin(next);
    });
  }

  #begin(handshake: PendingHandshake): void {
    if (handshake.isOver) return;
    const { socket } = handshake;
    const key = endsOf(socket);
    if (this.#ticketExpiry?.isUnknown) this.#stopTickets();
    // Handshakes that have begun keep the old context, so they issue no tickets with the new keys.
    if (this.#ticketExpiry?.isOver) this.#use(this.#credentials);
    this.#handshakes.set(key, handshake);
    // Node would otherwise keep waiting for a client that has left.
    socket.allowHalfOpen = false;
    socket.prependOnceListener('close', () => {
      if (this.#handshakes.get(key) !== handshake) return;
      this.#handshakes.delete(key);
      handshake.report(new Error('closed before its handshake was over'));
    });
    this.#server.emit('connection', socket);
  }

  /**
   * Replaces the credentials for new handshakes. Earlier sessions cannot be resumed, because their
   * client certificates would not be verified again.
   *
   * @throws Error as the constructor, and then nothing has changed
   */
  update(given: NodeTlsOptions): void {
    const credentials = tlsServerOptions(given);
    const contexts = this.#contextsOf(credentials);
    this.#use(credentials);
    this.#contexts = contexts;
  }

  #use(credentials: TlsCredentials): void {
    this.#server.setSecureContext(this.#defaultContext(credentials));
    this.#credentials = credentials;
    this.#ticketExpiry = this.#options.requestClientCert ? new TicketExpiry(credentials) : null;
  }

  /** Ends all tickets, and issues no more until the next {@link update}. */
  #stopTickets(): void {
    const context = this.#defaultContext(this.#credentials);
    const secureOptions = context.secureOptions! | constants.SSL_OP_NO_TICKET;
    this.#server.setSecureContext({ ...context, secureOptions });
    this.#ticketExpiry = null;
  }

  /** With client certificates the ticket keys are new: another listener's tickets have no known expiry. */
  #defaultContext(credentials: TlsCredentials): SecureContextOptions {
    const ticketKeys = this.#options.requestClientCert ? undefined : credentials.ticketKeys;
    return secureContextOptions(this.#options, { ...credentials, ticketKeys })[0];
  }

  #secured(socket: TLSSocket): void {
    const handshake = this.#taken(socket);
    if (handshake === undefined) {
      socket.destroy();
      return;
    }
    const certificate = socket.getPeerX509Certificate();
    // Some versions of Node call a resumed TLS 1.3 session authorized that never had a certificate.
    if (certificate !== undefined && socket.authorized) {
      if (!socket.isSessionReused()) this.#ticketExpiry?.add(certificate);
    } else if (requiresTrust(this.#options, certificate !== undefined)) {
      // `authorizationError` is a code, whatever its type says.
      const error = certificateRefusal(
        certificate && String(socket.authorizationError),
        certificate,
      );
      handshake.fail(error, socket);
      return;
    }
    socket.allowHalfOpen = true;
    socket.setMaxSendFragment(recordBytesOf(this.#options));
    this.#onSecure(socket, handshake);
  }

  #failed(error: Error, socket: TLSSocket): void {
    this.#taken(socket)?.fail(error, socket);
    socket.destroy();
  }

  #taken(socket: TLSSocket & { _parent?: Socket }): PendingHandshake | undefined {
    // After a reset, only the raw socket still knows the addresses. Node does not document `_parent`.
    const key = endsOf(socket._parent ?? socket);
    const handshake = this.#handshakes.get(key);
    this.#handshakes.delete(key);
    return handshake;
  }

  #contextsOf(credentials: TlsCredentials): NamedContext[] {
    const contexts = secureContextOptions(this.#options, credentials).map((options, at) => ({
      certificate: new X509Certificate(options.cert as string),
      context: createSecureContext(options),
      ocspResponse: credentials.certificates[at].ocspResponse ?? null,
    }));
    if (contexts.length === 0) throw new RangeError('no certificate; expected at least one');
    return contexts;
  }

  #contextFor(name: string): SecureContext {
    const isFor = ({ certificate }: NamedContext): boolean =>
      certificate.checkHost(name) !== undefined;
    return (this.#contexts.find(isFor) ?? this.#contexts[0]).context;
  }
}

/**
 * Whether the first TLS record has arrived in full. Its header of five bytes ends with the length
 * of the rest, which is 16 KiB at most (RFC 8446, section 5.1).
 */
export function isRecordWhole(bytes: Buffer): boolean {
  return bytes.length >= 5 && bytes.length >= 5 + Math.min(bytes.readUInt16BE(3), 16_384);
}

function endsOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return [remoteAddress, remotePort, localAddress, localPort].join(' ');
}
