/**
 * The TLS, WebSocket and proxy options of MQTT.js. A page warns of them. Types only; they compile without
 * Node's type declarations.
 */

/** A value whose type belongs to Node or to `ws`. */
// biome-ignore lint/suspicious/noExplicitAny: only `any` accepts their interfaces without naming them
export type Untyped = any;

type Pem = string | Uint8Array;
/** A key or a PKCS #12 archive with its own passphrase, as `tls.connect` takes them. */
type Encrypted = ({ pem: Pem } | { buf: Pem }) & { passphrase?: string };

export interface ISecureClientOptions {
  ca?: Pem | readonly Pem[];
  cert?: Pem | readonly Pem[];
  key?: Pem | readonly (Pem | Encrypted)[];
  rejectUnauthorized?: boolean;
  /** A list of names, or bytes in ALPN's wire format. Default: `mqtt`, if the server accepts it. */
  ALPNProtocols?: readonly Pem[] | Uint8Array;
  /** Ignored: only the command line of MQTT.js reads it. */
  keyPath?: string;
  /** Ignored: only the command line of MQTT.js reads it. */
  certPath?: string;
  /** Ignored: only the command line of MQTT.js reads it. */
  caPaths?: string | readonly string[];
}

/** Options with the meaning that they have in Node's `tls.connect`. */
export interface TlsOptions extends ISecureClientOptions {
  passphrase?: string;
  servername?: string;
  minVersion?: 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3';
  maxVersion?: 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3';
  pfx?: Pem | readonly (Pem | Encrypted)[];
  crl?: Pem | readonly Pem[];
  ciphers?: string;
  secureContext?: object;
  checkServerIdentity?(hostname: string, certificate: Untyped): Error | undefined;
}

/** The options that Node's transports read. */
export interface TransportOptions extends TlsOptions {
  /** `socks5://[user:password@]host[:1080]` */
  socksProxy?: string;
  /** For a WebSocket on Node: options of the package `ws`. Its TLS options override top-level ones. */
  wsOptions?: {
    headers?: Readonly<Record<string, Untyped>>;
    agent?: object | boolean;
    [name: string]: Untyped;
  };
}
