/** The options of MQTT.js's `connect`, and what they are called here. */
import type { ClientOptions, WillOptions } from '../options.ts';
import { parseUrl } from '../portable.ts';
import type { MqttClient } from './mqtt-client.ts';
import { type MqttJsProperties, publishInit } from './properties.ts';
import type { IStore } from './store.ts';

export type MqttProtocol = 'mqtt' | 'mqtts' | 'tcp' | 'ssl' | 'tls' | 'ws' | 'wss';

/** Options of MQTT.js that mean the same here. Those it does not know either are ignored. */
export interface IClientOptions {
  /** This and the next four go before what the URL says. */
  protocol?: MqttProtocol;
  host?: string;
  hostname?: string;
  port?: number | string;
  path?: string;
  servers?: readonly { host: string; port: number; protocol?: MqttProtocol }[];
  clientId?: string;
  /** Asked for before each attempt, as is `password`: a new one counts from the next attempt on. */
  username?: string;
  password?: string | Uint8Array;
  /** Seconds. Default: 60. */
  keepalive?: number;
  /** Default: true. */
  clean?: boolean;
  /** Default: 4, as in MQTT.js. */
  protocolVersion?: 3 | 4 | 5;
  /** Milliseconds; 0 does not reconnect. Read after each connection. Default: 1,000. */
  reconnectPeriod?: number;
  /** Connect again after the server has refused the connection. Default: false. */
  reconnectOnConnackError?: boolean;
  /** Milliseconds. Default: 30,000. */
  connectTimeout?: number;
  will?: {
    topic: string;
    payload: string | Uint8Array;
    qos?: 0 | 1 | 2;
    retain?: boolean;
    properties?: MqttJsProperties & { willDelayInterval?: number };
  };
  /** Of MQTT 5.0, and without effect before; but `maximumPacketSize` always counts. */
  properties?: {
    sessionExpiryInterval?: number;
    receiveMaximum?: number;
    maximumPacketSize?: number;
    topicAliasMaximum?: number;
    requestResponseInformation?: boolean;
    /** Without effect: the server may always say more. */
    requestProblemInformation?: boolean;
    userProperties?: MqttJsProperties['userProperties'];
  };
  /** Messages of QoS 0 published offline: false rejects them. Default: true. */
  queueQoSZero?: boolean;
  /** Subscribe again when the server has lost the session. Default: true. */
  resubscribe?: boolean;
  autoUseTopicAlias?: boolean;
  autoAssignTopicAlias?: boolean;
  ca?: Pem | readonly Pem[];
  cert?: Pem | readonly Pem[];
  key?: Pem;
  passphrase?: string;
  rejectUnauthorized?: boolean;
  servername?: string;
  minVersion?: 'TLSv1.2' | 'TLSv1.3';
  ALPNProtocols?: readonly string[];
  /** `socks5://[user:password@]host[:1080]` */
  socksProxy?: string;
  /** Keeps messages of QoS 1 and 2 beyond the process, until they are acknowledged. */
  outgoingStore?: IStore;
  /** Stays empty: messages are handed over before they are acknowledged. */
  incomingStore?: IStore;
  /** For a WebSocket: headers of the request, and an agent of `https-proxy-agent`; nothing else. */
  wsOptions?: { headers?: Readonly<Record<string, string>>; agent?: object };
  /** Gives the URL of each attempt, by WebSocket, and may set `client.options` before it. */
  transformWsUrl?: (url: string, options: IClientOptions, client: MqttClient) => string;
  /** This and the next six have no effect: what they tune does not exist here. */
  protocolId?: string;
  reschedulePings?: boolean;
  timerVariant?: unknown;
  subscribeBatchSize?: number | null;
  writeCache?: boolean;
  encoding?: string;
  log?: (...args: never[]) => void;
}

type Pem = string | Uint8Array;

/** As those of Node, whose own type no page would know. */
interface MappedTls
  extends Pick<IClientOptions, 'passphrase' | 'rejectUnauthorized' | 'minVersion'> {
  ca?: string;
  cert?: string;
  key?: string;
  serverName?: string;
  alpnProtocols?: readonly string[];
}

/** As those of Node's `createClient`; a page has no use for the three. */
export interface MappedOptions extends ClientOptions {
  tls?: MappedTls;
  headers?: Readonly<Record<string, string>>;
  proxy?: string;
}

/** What changes what a program does, and cannot be done here. */
const unsupportedOptions: ReadonlySet<string> = new Set([
  ...['customHandleAcks', 'authPacket', 'manualConnect'],
  ...['createWebsocket', 'messageIdProvider', 'unixSocket', 'pfx', 'checkServerIdentity'],
  ...['secureContext', 'ciphers', 'maxVersion', 'crl'],
]);
const unsupportedProperties: readonly string[] = ['authenticationMethod', 'authenticationData'];

const utf8 = new TextDecoder();

/** As MQTT.js fills in what is not given. */
export const defaults: Required<
  Pick<
    IClientOptions,
    'keepalive' | 'clean' | 'protocolVersion' | 'reconnectPeriod' | 'connectTimeout' | 'resubscribe'
  >
> = {
  keepalive: 60,
  clean: true,
  protocolVersion: 4,
  reconnectPeriod: 1_000,
  connectTimeout: 30_000,
  resubscribe: true,
};

/** Without those that are null or undefined, which programs hand over for what is not configured. */
export function givenOptions(options: IClientOptions): IClientOptions {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value != null));
}

/** Options of `createClient`. @throws TypeError for an option that has no counterpart here */
export function clientOptions(options: IClientOptions, clientId: string): MappedOptions {
  requireSupported(options);
  const { protocolVersion, clean, keepalive, connectTimeout, will, ...rest } = {
    ...defaults,
    ...options,
  };
  const isVersion5 = protocolVersion === 5;
  const { maximumPacketSize, ...properties } = rest.properties ?? {};
  const { sessionExpiryInterval: expiry, topicAliasMaximum, userProperties } = properties;
  const { queueQoSZero = true, autoUseTopicAlias, autoAssignTopicAlias } = rest;
  return {
    clientId,
    protocolVersion,
    keepAliveMs: keepalive * 1000,
    connectTimeoutMs: connectTimeout,
    session: { cleanStart: clean, ...(isVersion5 && { expiryMs: expiryMs(expiry) }) },
    queue: { qos0Offline: queueQoSZero ? 'queue' : 'reject' },
    maximumPacketSize,
    ...(isVersion5 && {
      topicAliases: {
        outbound: autoUseTopicAlias || autoAssignTopicAlias ? 'auto' : 'off',
        inboundMaximum: topicAliasMaximum,
      },
      receiveMaximum: properties.receiveMaximum,
      requestResponseInformation: properties.requestResponseInformation,
      userProperties: publishInit({ userProperties }).userProperties,
    }),
    ...(will !== undefined && { will: willOptions(will, isVersion5) }),
    tls: tlsOptions(options),
    headers: options.wsOptions?.headers,
    proxy: options.socksProxy ?? proxyOf(options.wsOptions?.agent),
  };
}

/**
 * The URLs to connect to: what `url` says, but for what the options say.
 * @throws TypeError when that is no URL of a server
 */
export function serverUrls(options: IClientOptions, url?: string): URL[] {
  const named = url ? parseUrl(url) : undefined;
  if (named === null) {
    throw new TypeError('the URL is not of the form mqtt, mqtts, ws or wss://host[:port]');
  }
  const { hostname = options.host ?? (named?.hostname || 'localhost'), servers } = options;
  const { protocol = named?.protocol ?? 'mqtt', port = named?.port } = options;
  const { path = named ? named.pathname + named.search : '' } = options;
  const isSecure = options.cert !== undefined && options.key !== undefined;
  const write = (scheme: string, host: string, at?: number | string): URL => {
    const known = scheme.replace(/:$/, '');
    const name = host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;
    const usual = schemes[known] ?? known;
    const spoken = isSecure ? (secured[usual] ?? usual) : usual;
    const place = `${spoken}://${name}${at ? `:${at}` : ''}`;
    return new URL(spoken.startsWith('ws') ? place + path : place);
  };
  if (servers === undefined) return [write(protocol, hostname, port)];
  return servers.map(server => write(server.protocol ?? protocol, server.host, server.port));
}

const schemes: Readonly<Record<string, string>> = { tcp: 'mqtt', ssl: 'mqtts', tls: 'mqtts' };
/** What a certificate of our own implies. */
const secured: Readonly<Record<string, string>> = { mqtt: 'mqtts', ws: 'wss' };

function requireSupported({ properties = {}, wsOptions = {}, ...options }: IClientOptions): void {
  for (const name of Object.keys(options)) {
    if (unsupportedOptions.has(name)) throw unsupported(`option '${name}'`);
  }
  for (const [name, value] of Object.entries(properties)) {
    if (value !== undefined && unsupportedProperties.includes(name)) {
      throw unsupported(`property '${name}'`);
    }
  }
  for (const [name, value] of Object.entries(wsOptions)) {
    const isKnown = name === 'headers' || (name === 'agent' && proxyOf(value as object));
    if (!isKnown) throw unsupported(`option 'wsOptions.${name}'`);
  }
}

/** The URL of the proxy that an agent of `https-proxy-agent` goes through. */
function proxyOf(agent: { proxy?: { href?: string } } | undefined): string | undefined {
  return agent?.proxy?.href;
}

function unsupported(what: string): TypeError {
  return new TypeError(`${what} of MQTT.js has no counterpart here; see @godwit/client itself`);
}

export function expiryMs(seconds: number | undefined): number | 'never' | undefined {
  if (seconds === 0xffff_ffff) return 'never';
  return seconds === undefined ? undefined : seconds * 1000;
}

function willOptions(
  { topic, payload, qos, retain, properties = {} }: NonNullable<IClientOptions['will']>,
  isVersion5: boolean,
): WillOptions {
  const plain = { topic, payload: payload ?? '', qos, retain };
  if (!isVersion5) return plain;
  const { willDelayInterval, ...rest } = properties;
  return {
    ...plain,
    ...publishInit(rest),
    delayMs: willDelayInterval === undefined ? undefined : willDelayInterval * 1000,
  };
}

function tlsOptions(options: IClientOptions): MappedTls | undefined {
  const { ca, cert, key, rejectUnauthorized, servername, passphrase, minVersion } = options;
  const tls = {
    ...{ ca: pem(ca), cert: pem(cert), key: pem(key), rejectUnauthorized },
    ...{ serverName: servername, passphrase, minVersion, alpnProtocols: options.ALPNProtocols },
  };
  const given = Object.entries(tls).filter(([, value]) => value !== undefined);
  return given.length > 0 ? Object.fromEntries(given) : undefined;
}

/** Several certificates stand one after the other in one text. */
function pem(value: Pem | readonly Pem[] | undefined): string | undefined {
  if (value === undefined) return undefined;
  const parts = typeof value === 'string' || value instanceof Uint8Array ? [value] : value;
  return parts.map(part => (typeof part === 'string' ? part : utf8.decode(part))).join('\n');
}
