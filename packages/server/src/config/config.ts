/**
 * The server's configuration types and defaults. Avoids slow imports, because a server on its
 * defaults starts without loading the schema.
 */

import type { CertificateName, SubjectFormat } from '@godwit/auth';
import {
  type AckLevel,
  type AckRule,
  type BanRequest,
  type BrokerOptions,
  type ClientLimitRule,
  type ConnectRules,
  defaultFeatures,
  defaultLimits,
  type Features,
  type Limits,
  type PresenceOptions,
  type PublishRatePolicy,
  type QueueFullPolicy,
  type SessionTakeover,
  type SharedStrategyName,
  type StreamDefinitions,
  type TopicRules,
} from '@godwit/broker';
import type { FlowsSettings } from '@godwit/flows';
import type { ClusterConfig } from './cluster-config.ts';

/** MQTT over TCP, over TLS, over WebSocket, over WebSocket with TLS, over a Unix socket. */
export const listenerTypes = ['mqtt', 'mqtts', 'ws', 'wss', 'unix'] as const;
export type ListenerType = (typeof listenerTypes)[number];

/** TCP implementations. `auto` uses the native driver if it is available. */
export const tcpDrivers = ['auto', 'node', 'native'] as const;
export type TcpDriver = (typeof tcpDrivers)[number];

/** Paths of a certificate and its key (PEM), and of its OCSP response (DER). */
export interface CertificateConfig {
  readonly cert: string;
  readonly key: string;
  readonly ocspResponse?: string | undefined;
}

/** `listener-rules.ts` defines which keys each listener type accepts. */
export interface ListenerConfig extends Partial<CertificateConfig>, ConnectRules {
  readonly name?: string;
  readonly allowAnonymous?: AuthConfig['allowAnonymous'];
  readonly aclFile?: string;
  readonly mosquittoAclFile?: string;
  readonly type: ListenerType;
  readonly host: string;
  readonly port: number;
  readonly fd?: number;
  readonly ipv6Only?: boolean;
  readonly backlog: number;
  readonly driver?: TcpDriver;
  readonly proxyProtocol?: readonly string[];
  readonly handshakeTimeoutMs?: number;
  readonly handshakesMax?: number;
  readonly path?: string;
  readonly mode?: string;
  readonly origins?: readonly string[];
  readonly forwardedFor?: readonly string[];
  readonly messageBytesMax?: number;
  readonly moreCertificates?: readonly CertificateConfig[];
  readonly ca?: string;
  readonly caFolder?: string;
  readonly crl?: readonly string[];
  readonly requireClientCert?: boolean;
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3';
  readonly ciphers?: string;
  readonly ack?: AckLevel;
  readonly connectionsMax?: number;
  readonly connectsPerSecond?: number;
  readonly curves?: string;
}

export interface LogConfig {
  readonly level: 'debug' | 'info' | 'warn' | 'error' | 'silent';
  readonly format: 'pretty' | 'json';
}

export interface AuthConfig {
  readonly allowAnonymous?: 'loopback' | 'always' | 'never' | undefined;
  readonly sessionTakeover: SessionTakeover;
  /** Which client identifiers a named user may use. */
  readonly clientIds: 'any' | 'own';
  readonly timeoutMs: number;
  readonly checksMax: number;
  readonly checksWaitingMax: number;
}

export const authenticatorTypes = [
  'password',
  'store',
  'certificate',
  'jwt',
  'http',
  'ldap',
] as const;
export type AuthenticatorType = (typeof authenticatorTypes)[number];

/** `security-rules.ts` defines which keys each authenticator type accepts. */
export interface AuthenticatorConfig {
  readonly type: AuthenticatorType;
  readonly onError: 'refuse' | 'next';
  readonly file?: string | undefined;
  readonly identity?: CertificateName | undefined;
  readonly subjectFormat?: SubjectFormat | undefined;
  readonly listeners?: readonly string[] | undefined;
  readonly startTls?: boolean | undefined;
  readonly secretFile?: string | undefined;
  readonly keyFile?: string | undefined;
  readonly jwksUrl?: string | undefined;
  readonly issuer?: string | undefined;
  readonly audience?: string | undefined;
  readonly leewaySeconds?: number | undefined;
  readonly tokenIn?: 'password' | 'username' | undefined;
  readonly usernameClaim?: string | undefined;
  readonly groupsClaim?: string | undefined;
  readonly aclClaim?: string | undefined;
  readonly url?: string | undefined;
  readonly bearerFile?: string | undefined;
  readonly cacheSeconds?: number | undefined;
  readonly cacheDeniedSeconds?: number | undefined;
  readonly cacheEntriesMax?: number | undefined;
  readonly requestsMax?: number | undefined;
  readonly userDn?: string | undefined;
  readonly searchBase?: string | undefined;
  readonly searchFilter?: string | undefined;
  readonly bindDn?: string | undefined;
  readonly bindPasswordFile?: string | undefined;
  readonly usernameAttribute?: string | undefined;
  readonly groupAttribute?: string | undefined;
  readonly ca?: string | undefined;
}

export const attributeOrigins = ['userProperty', 'certificate', 'identity'] as const;
export type AttributeOrigin = (typeof attributeOrigins)[number];

export interface AttributeConfig {
  readonly name: string;
  /** The attribute's source. If unset, only the HTTP API sets the attribute. */
  readonly from?: AttributeOrigin | undefined;
  readonly key?: string | undefined;
  readonly indexed: boolean;
}

export interface AclConfig {
  readonly file?: string | undefined;
  readonly mosquittoFile?: string | undefined;
  /** Whom the stored rule sets bind: true for all clients, 'users' for the stored users only. */
  readonly store?: boolean | 'users' | undefined;
}

export interface DeliveryConfig {
  readonly sharedStrategy: SharedStrategyName;
  readonly queueFullPolicy: QueueFullPolicy;
  readonly queueQos0?: boolean | undefined;
  readonly publishRatePolicy: PublishRatePolicy;
  readonly checkPayloadFormat: boolean;
}

export interface StorageConfig {
  /** If unset, all data is kept in memory. */
  readonly dataDir?: string;
  readonly ack: AckLevel;
  readonly ackRules: readonly AckRule[];
  readonly bytesMax: number;
  readonly cacheBytesMax: number;
  /** Default: {@link defaultSyncIntervalMs}. */
  readonly syncIntervalMs?: number | undefined;
}

export const defaultSyncIntervalMs = 5_000;

export interface ThreadsConfig {
  readonly homes: number;
  readonly doors: number | 'auto';
}

export const adminScopes = ['metrics', 'read', 'write', 'access'] as const;
export type AdminScope = (typeof adminScopes)[number];

/** Either `sha256` or `file` is given. */
export interface AdminTokenConfig {
  readonly name: string;
  readonly sha256?: string | undefined;
  readonly file?: string | undefined;
  readonly scopes: readonly AdminScope[];
  readonly expires?: string | undefined;
}

/** A user who may sign in. Needs either `passwordHash` or `file`. */
export interface AdminUserConfig {
  readonly name: string;
  readonly passwordHash?: string | undefined;
  readonly file?: string | undefined;
  readonly scopes: readonly AdminScope[];
}

/** A proxy in front of the admin listener that signs people in, and names them in a header. */
export interface AdminProxyConfig {
  readonly addresses: readonly string[];
  readonly userHeader: string;
  readonly groupsHeader?: string | undefined;
  readonly scopes: readonly AdminScope[];
  readonly groups?: Readonly<Record<string, readonly AdminScope[]>> | undefined;
}

export interface AdminConfig {
  readonly host: string;
  /** If unset, the admin listener is disabled. */
  readonly port?: number | undefined;
  readonly tokens: readonly AdminTokenConfig[];
  readonly users: readonly AdminUserConfig[];
  readonly proxy?: AdminProxyConfig | undefined;
  readonly loginSeconds: number;
  readonly requestsPerSecondMax: number;
}

export interface SysConfig {
  readonly alarms?: boolean | undefined;
  readonly intervalSeconds: number;
}

export interface TelemetryConfig {
  /** If unset, tracing is disabled. */
  readonly endpoint?: string | undefined;
  readonly serviceName: string;
}

export interface ShutdownConfig {
  readonly notify?: boolean | undefined;
  readonly serverReference?: string | undefined;
}

/** The configuration reference describes every key. */
export interface Config extends FlowsSettings, StreamDefinitions {
  readonly listeners: readonly ListenerConfig[];
  readonly bans: readonly BanRequest[];
  readonly auth: AuthConfig;
  readonly authenticators: readonly AuthenticatorConfig[];
  readonly acl: AclConfig;
  readonly attributes: readonly AttributeConfig[];
  readonly log: LogConfig;
  readonly delivery: DeliveryConfig;
  readonly storage: StorageConfig;
  readonly threads?: ThreadsConfig | undefined;
  readonly cluster?: ClusterConfig | undefined;
  readonly admin: AdminConfig;
  readonly sys: SysConfig;
  readonly telemetry: TelemetryConfig;
  readonly shutdown: ShutdownConfig;
  readonly features: Features;
  readonly limits: Limits;
  readonly topics?: TopicRules | undefined;
  readonly presence?: PresenceOptions | undefined;
  readonly sparkplug?: BrokerOptions['sparkplug'];
  readonly schemas?: readonly SchemaConfig[] | undefined;
  readonly clientLimits?: readonly ClientLimitRule[] | undefined;
}

/** A table of `[[schemas]]`. It has either `file` or `schema`. */
export interface SchemaConfig {
  readonly name: string;
  readonly filter: string;
  readonly file?: string | undefined;
  readonly schema?: string | undefined;
  readonly onMismatch: 'refuse' | 'mark';
  readonly bytesMax: number;
}

export const defaultListener: ListenerConfig = {
  type: 'mqtt',
  host: '127.0.0.1',
  port: 1883,
  backlog: 1024,
};

/** Default port of each listener type. */
export const defaultPorts: Readonly<Record<ListenerType, number>> = {
  mqtt: defaultListener.port,
  mqtts: 8883,
  ws: 8080,
  wss: 8443,
  unix: 0,
};

/** Default URL path of `ws` and `wss` listeners. */
export const defaultWebSocketPath = '/mqtt';

export const defaultConfig: Config = {
  listeners: [defaultListener],
  auth: {
    sessionTakeover: 'same-user',
    clientIds: 'any',
    timeoutMs: 5_000,
    checksMax: 2,
    checksWaitingMax: 500,
  },
  authenticators: [],
  acl: {},
  attributes: [],
  bans: [],
  log: { level: 'info', format: 'pretty' },
  delivery: {
    sharedStrategy: 'round-robin',
    queueFullPolicy: 'drop-newest',
    publishRatePolicy: 'delay',
    checkPayloadFormat: false,
  },
  storage: { ack: 'disk', ackRules: [], bytesMax: 8 * 1024 ** 3, cacheBytesMax: 64 * 1024 ** 2 },
  admin: {
    host: '127.0.0.1',
    tokens: [],
    users: [],
    loginSeconds: 12 * 3600,
    requestsPerSecondMax: 100,
  },
  sys: { intervalSeconds: 0 },
  telemetry: { serviceName: 'godwit' },
  shutdown: { notify: true },
  features: defaultFeatures,
  limits: defaultLimits,
};

/** The highest TCP port. Port 0 lets the system choose. */
export const portMax = 65_535;
/** Upper bound on a file path, in characters. */
export const pathLengthMax = 4096;

/** Prefix of the environment variables that set configuration keys. */
export const environmentPrefix = 'GODWIT__';
