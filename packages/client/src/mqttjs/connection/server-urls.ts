/** Converts a URL to MQTT.js options, and those options to the URLs that the client connects to. */

import { urlCredentials } from '@godwit/runtime';
import { writtenPort } from '@godwit/runtime/internal';
import { newUrl, parseUrl } from '../../portable.ts';
import { type ConnectOptions, givenOptions, type MqttProtocol } from '../options/options.ts';
import { platform } from '../platform.ts';

const synonyms: Readonly<Record<string, string>> = {
  tcp: 'mqtt',
  http: 'mqtt',
  ssl: 'mqtts',
  tls: 'mqtts',
  'mqtt+ssl': 'mqtts',
};
/** A client certificate implies the encrypted protocol. */
const encrypted: Readonly<Record<string, string>> = { mqtt: 'mqtts', ws: 'wss' };
const defaultPorts: Readonly<Record<string, number>> = {
  mqtt: 1883,
  mqtts: 8883,
  ws: 80,
  wss: 443,
};

/**
 * Merges a URL into the options. As in MQTT.js, the options override the URL's address, and the
 * URL's user and `clientId` override the options.
 * @throws TypeError for a URL without a protocol
 */
export function withUrl(options: ConnectOptions, url?: string): ConnectOptions {
  const merged = { ...(url && givenOptions(urlOptions(url, options))), ...options };
  if (merged.auth) {
    const [, username = merged.auth, password = merged.password] =
      /^(.*?):(.*)$/s.exec(merged.auth) ?? [];
    Object.assign(merged, { username, password });
  } else if (url) Object.assign(merged, userOf(url));
  const clientId = new URLSearchParams(merged.query).get('clientId');
  return clientId === null ? merged : { ...merged, clientId };
}

/** The URL of each server that the options name. @throws TypeError for an invalid address */
export function serverUrls(options: ConnectOptions): URL[] {
  const { port, path = '', protocol = 'mqtt' } = options;
  const hostname = options.hostname || options.host || pageUrl()?.hostname || 'localhost';
  const { servers, defaultProtocol = protocol } = options;
  if (options.unixSocket || protocol.includes('+unix')) {
    if (/^(mqtt|tcp)(\+unix)?:?$/.test(protocol)) return [new URL(`unix:${path}`)];
    throw new TypeError(`${protocol} over a Unix socket is not supported; use mqtt+unix`);
  }
  const urlOf = (given: string, host: string, at?: number | string): URL => {
    let scheme = given.toLowerCase().replace(/:$/, '');
    scheme = synonyms[scheme] ?? scheme;
    if (options.cert && options.key) scheme = encrypted[scheme] ?? scheme;
    if (platform.hasOnlyWebSocket) scheme = scheme.replace('mqtt', 'ws');
    const name = host.includes(':') && !host.startsWith('[') ? `[${host}]` : host;
    const origin = `${scheme}://${name}${at ? `:${at}` : ''}`;
    return newUrl(scheme.startsWith('ws') ? origin + path.replace(/^\/?/, '/') : origin);
  };
  if (!servers?.length) return [urlOf(protocol, hostname, port)];
  return servers.map(server => urlOf(server.protocol ?? defaultProtocol, server.host, server.port));
}

/** The address of a server, as `client.options` shows it. */
export function addressOptions(url: URL): ConnectOptions {
  if (url.protocol === 'unix:') return { unixSocket: true, path: url.pathname };
  const protocol = url.protocol.slice(0, -1) as MqttProtocol;
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const path = url.pathname + url.search;
  return {
    protocol,
    unixSocket: false,
    host,
    hostname: host,
    port: Number(url.port) || defaultPorts[protocol],
    ...(path && { path }),
  };
}

function urlOptions(text: string, { protocol }: ConnectOptions): ConnectOptions {
  const page = pageUrl();
  // `mqtt://:1883` means localhost.
  let full = text.trim().replace(/^([\w+]+:\/\/):(?=\d+(\/|$))/, '$1localhost:');
  if (page && full.startsWith('/')) full = new URL(full, page.href).href.replace('http', 'ws');
  else if (protocol && !full.includes(':/')) full = `${protocol.replace(':', '')}://${full}`;
  const url = parseUrl(full);
  if (!url || !full.includes(':/')) {
    const fault = full.includes(':/') ? 'Invalid URL' : 'Missing protocol';
    throw new TypeError(
      `${fault}: the URL is not of the form mqtt, mqtts, ws or wss://host[:port]`,
    );
  }
  return {
    protocol: url.protocol.slice(0, -1) as MqttProtocol,
    host: url.hostname || undefined,
    port: writtenPort(full) || undefined,
    path: url.pathname + url.search || undefined,
    query: Object.fromEntries(new URLSearchParams(url.search)),
  };
}

function userOf(url: string): ConnectOptions {
  const parsed = parseUrl(url);
  if (!parsed?.username) return {};
  const { username = '', password } = urlCredentials(parsed);
  return { username, ...(password && { password }) };
}

function pageUrl(): Pick<URL, 'href' | 'hostname'> | undefined {
  return platform.hasOnlyWebSocket
    ? (globalThis as { location?: Pick<URL, 'href' | 'hostname'> }).location
    : undefined;
}
