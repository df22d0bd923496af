/** Which pages may connect from a browser. */
import { isIP } from 'node:net';
import { isLoopback } from '../loopback.ts';

/**
 * Whether a browser page may connect. Loopback origins are trusted like local clients. The broker's
 * own host and port are trusted too, but a host name needs proof: its owner could point it here
 * after the page has loaded (DNS rebinding).
 *
 * @param listed further allowed origins; `*` allows all
 * @param origin the Origin header
 * @param host the Host header, including the port
 * @param isProved whether a certificate or proxy confirms that the name is the broker's
 */
export function allowsOrigin(
  listed: readonly string[],
  origin: string,
  host: string,
  isProved: boolean,
): boolean {
  if (listed.includes('*') || listed.includes(origin)) return true;
  if (!URL.canParse(origin)) return false;
  const { hostname, host: ownHost } = new URL(origin);
  const name = hostname.replace(/^\[|\]$/g, '');
  return isLoopback(name) || (ownHost === host && (isProved || isIP(name) !== 0));
}

/**
 * What the operator can set, if a handshake failed for its origin. Paho and some other libraries
 * send the address that they connect to as their origin, which looks just like DNS rebinding.
 */
export function originAdvice(error: NodeJS.ErrnoException): string | undefined {
  if (error.code !== 'origin-refused') return undefined;
  return "if that is your page or this broker's address, add it to the listener's origins";
}
