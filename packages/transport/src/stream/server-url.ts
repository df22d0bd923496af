/** Parses the URL of an MQTT server into its address and transport. */

export interface ServerPlace {
  readonly transport: 'tcp' | 'tls' | 'webSocket' | 'unix';
  /** Speaks TLS. */
  readonly isSecure: boolean;
  /** '' for a Unix socket. */
  readonly host: string;
  /** 0 for a Unix socket. */
  readonly port: number;
  /** The path of the WebSocket request, or of the Unix socket. */
  readonly path: string;
}

type Scheme = Pick<ServerPlace, 'transport' | 'isSecure' | 'port'>;

const schemes: Readonly<Record<string, Scheme | undefined>> = {
  'mqtt:': { transport: 'tcp', isSecure: false, port: 1883 },
  'tcp:': { transport: 'tcp', isSecure: false, port: 1883 },
  'mqtts:': { transport: 'tls', isSecure: true, port: 8883 },
  'tls:': { transport: 'tls', isSecure: true, port: 8883 },
  'ws:': { transport: 'webSocket', isSecure: false, port: 80 },
  'wss:': { transport: 'webSocket', isSecure: true, port: 443 },
  'unix:': { transport: 'unix', isSecure: false, port: 0 },
};

const expected = 'mqtt, mqtts, ws or wss://host[:port], or unix:/path';

/** @throws TypeError if the URL is invalid or has an unsupported form */
export function serverPlace(given: URL | string): ServerPlace {
  const url = URL.canParse(`${given}`) ? new URL(given) : null;
  const scheme = url ? schemes[url.protocol] : undefined;
  const isUnix = scheme?.transport === 'unix';
  const isComplete = isUnix ? url?.hostname === '' && url.pathname !== '' : url?.hostname !== '';
  if (url === null || scheme === undefined || !isComplete) {
    throw new TypeError(`the URL is not of the form ${expected}`);
  }
  return {
    ...scheme,
    // an IPv6 address stands in brackets in a URL
    host: url.hostname.replace(/^\[(.*)\]$/, '$1'),
    port: url.port === '' ? scheme.port : Number(url.port),
    path: decodeURIComponent(url.pathname),
  };
}
