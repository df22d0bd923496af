/** Copies the parts of a WebSocket's HTTP request that authentication needs. */
import type { IncomingMessage } from 'node:http';
import { unescape as percentDecoded } from 'node:querystring';
import type { HttpRequest } from '../stream/byte-stream.ts';

export function httpRequestOf(request: IncomingMessage): HttpRequest {
  // Without a prototype, a name such as `constructor` is an ordinary key.
  const headers: Record<string, string> = Object.create(null);
  for (const [name, value = ''] of Object.entries(request.headers)) {
    headers[name] = Array.isArray(value) ? value.join(', ') : value;
  }
  return { url: request.url ?? '', headers, cookies: cookiesOf(request.headers.cookie) };
}

/** The percent-decoded values of a Cookie header, by name. */
export function cookiesOf(header = ''): Record<string, string> {
  const cookies: Record<string, string> = Object.create(null);
  for (const pair of header.split(';')) {
    const equals = pair.indexOf('=');
    if (equals < 0) continue;
    const value = pair.slice(equals + 1).trim();
    cookies[pair.slice(0, equals).trim()] ??= percentDecoded(value.replace(/^"(.*)"$/, '$1'));
  }
  return cookies;
}
