/**
 * The server's side of TLS: makes a secured socket of an accepted one. Which certificate it shows
 * follows the name that the client asks for, and can be exchanged while connections are open.
 */
import { constants, randomBytes, X509Certificate } from 'node:crypto';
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
import type { PendingHandshake } from '../socket/pending-handshakes.ts';
import { readFront } from '../socket/socket-stream.ts';

/** A certificate and its key, in PEM. */
export interface TlsCertificate {
  /** The certificate, followed by its intermediate certificates. */
  readonly cert: string;
  readonly key: string;
  /** The passphrase of an encrypted key. */
  readonly passphrase?: string;
  /** An OCSP response in DER, sent unchecked to clients that ask for the revocation status. */
  readonly ocspResponse?: Buffer;
}

/** The TLS settings that a running listener can replace. */
export interface TlsCredentials {
  /**
   * At least one. A client gets the first that is valid for the name that it asks for (SNI), the
   * very first where none is, or where it asks for none.
   */
  readonly certificates: readonly TlsCertificate[];
  /** Authorities trusted for client certificates, in PEM; the system's roots by default. */
  readonly ca?: string;
  /**
   * Revocation lists in PEM, one for every authority in a client's chain. If an authority's list is
   * missing or has expired, its certificates are refused.
   */
  readonly crl?: readonly string[];
  /**
   * 80 secret random bytes that protect session tickets; new random ones by default. Listeners with
   * equal keys resume each other's sessions without checking certificates again, so use new keys
   * whenever the other credentials change.
   */
  readonly ticketKeys?: Uint8Array | undefined;
}

/** How a listener speaks TLS. */
export interface TlsServerOptions extends TlsCredentials {
  /** `TLSv1.2` by default. */
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3' | undefined;
  /** OpenSSL's list of ciphers, instead of Node's. */
  readonly ciphers?: string | undefined;
  /** OpenSSL's list of groups for the key exchange, as `X25519:P-256`, instead of its own. */
  readonly curves?: string | undefined;
  /**
   * Asks clients for a certificate; false by default. `optional` admits clients without one, and
   * refuses clients with an untrusted one.
   */
  readonly requestClientCert?: boolean | 'optional' | undefined;
  /** Refuses clients without a trusted certificate; true by default. */
  readonly rejectUnauthorized?: boolean | undefined;
}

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
  /** Handshakes by the addresses of both ends, the only link between Node's raw and TLS sockets. */
  readonly #handshakes: Map<string, PendingHandshake>;
  readonly #turns: Portions<() => void>;
  #contexts: readonly NamedContext[];

  /**
   * @param protocol that is spoken inside, for clients that ask (ALPN)
   * @param onSecure gets the secured socket; the pending handshake goes on
   * @throws Error when a certificate, a key, `ca` or `crl` is none, or a key is not its
   *   certificate's
   */
  constructor(
    options: TlsServerOptions,
    protocol: string,
    onSecure: (socket: TLSSocket, handshake: PendingHandshake) => void,
  ) {
    this.#options = options;
    this.#onSecure = onSecure;
    this.#handshakes = new Map();
    this.#turns = new Portions(systemClock, begunAtOnce, begin => begin());
    this.#contexts = this.#contextsOf(options);
    this.#server = createServer({
      ...secureContextOptions(this.#options, options)[0],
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
    const onEnd = (): void => handshake.fail(new Error('closed before its ClientHello was whole'));
    let isTls = true;
    socket.once('end', onEnd);
    readFront(
      socket,
      bytes => {
        isTls = bytes[0] === handshakeRecord;
        return isTls && !isRecordWhole(bytes) ? undefined : 0;
      },
      () => {
        socket.off('end', onEnd);
        this.#turns.add(() => {
          if (isTls) this.#begin(handshake);
          else handshake.fail(new Error('does not speak TLS'));
        });
      },
    );
  }

  #begin(handshake: PendingHandshake): void {
    if (handshake.isOver) return;
    const { socket } = handshake;
    const key = endsOf(socket);
    this.#handshakes.set(key, handshake);
    socket.once('close', () => {
      if (this.#handshakes.get(key) === handshake) this.#handshakes.delete(key);
    });
    this.#server.emit('connection', socket);
  }

  /**
   * Replaces the credentials for new handshakes. Earlier sessions cannot be resumed, because their
   * client certificates would not be verified again.
   *
   * @throws Error as the constructor, and then nothing has changed
   */
  update(credentials: TlsCredentials): void {
    const contexts = this.#contextsOf(credentials);
    this.#server.setSecureContext(secureContextOptions(this.#options, credentials)[0]);
    this.#contexts = contexts;
  }

  #secured(socket: TLSSocket): void {
    const handshake = this.#taken(socket);
    if (handshake === undefined) socket.destroy();
    else if (!socket.authorized && this.#requiresTrust(socket)) {
      // A code, whatever its type says.
      const why = String(socket.authorizationError);
      handshake.fail(new Error(`the certificate of the client is refused: ${why}`), socket);
    } else this.#onSecure(socket, handshake);
  }

  #requiresTrust(socket: TLSSocket): boolean {
    return requiresTrust(this.#options, socket.getPeerCertificate().fingerprint256 !== undefined);
  }

  #failed(error: Error, socket: TLSSocket): void {
    this.#taken(socket)?.fail(error, socket);
    socket.destroy();
  }

  #taken(socket: TLSSocket): PendingHandshake | undefined {
    const key = endsOf(socket);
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

/** Whether a client without a trusted certificate is refused. */
export function requiresTrust(options: TlsServerOptions, hasCertificate: boolean): boolean {
  const { requestClientCert = false, rejectUnauthorized = true } = options;
  return requestClientCert === 'optional'
    ? hasCertificate
    : requestClientCert && rejectUnauthorized;
}

/** The arguments of `createSecureContext` for each certificate of a listener. */
export function secureContextOptions(
  options: TlsServerOptions,
  { certificates, ca, crl, ticketKeys = randomBytes(80) }: TlsCredentials,
): SecureContextOptions[] {
  const { minVersion = 'TLSv1.2', ciphers, curves } = options;
  if (ticketKeys.length !== 80) throw new RangeError('ticketKeys: expected 80 bytes');
  return certificates.map(({ cert, key, passphrase }) => ({
    cert,
    key,
    passphrase,
    ca,
    crl: crl?.flatMap(revocationLists),
    minVersion,
    ciphers,
    ecdhCurve: curves,
    // Node's keys are shorter than OpenSSL's. Without any, a reload would keep the previous ones.
    ticketKeys: Buffer.from(ticketKeys.subarray(0, 48)),
    // Renegotiation costs the server much more than the client, and MQTT does not need it.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
    // OpenSSL needs this to resume sessions that have a client certificate.
    sessionIdContext: 'mqtt',
  }));
}

/** Splits a PEM text into its CRLs: Node reads only the first list of each text. */
function revocationLists(pem: string): string[] {
  return pem.match(/-----BEGIN X509 CRL-----.*?-----END X509 CRL-----/gs) ?? [pem];
}

/** RFC 8446, section 5.1: type, version, and the length of the rest, which is 16 KiB at most. */
export function isRecordWhole(bytes: Buffer): boolean {
  return bytes.length >= 5 && bytes.length >= 5 + Math.min(bytes.readUInt16BE(3), 16_384);
}

function endsOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return [remoteAddress, remotePort, localAddress, localPort].join(' ');
}
