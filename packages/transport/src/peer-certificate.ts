/** Reads from a TLS connection who its peer is. */
import type { TLSSocket } from 'node:tls';
import type { PeerCertificate } from './byte-stream.ts';

/** A name, whose value has quotes where it holds what would look like several. */
const altName = /(?:[^,"]|"(?:[^"\\]|\\.)*")+/g;

/** Undefined where the peer has shown no certificate, or none that is trusted. */
export function peerCertificateOf(socket: TLSSocket): PeerCertificate | undefined {
  if (!socket.authorized) return undefined;
  const { subject = {}, subjectaltname = '', fingerprint256 } = socket.getPeerCertificate();
  if (fingerprint256 === undefined) return undefined;
  const commonName: unknown = subject.CN;
  return {
    subject: distinguishedName(socket.getPeerX509Certificate()?.subject ?? ''),
    commonName: typeof commonName === 'string' ? commonName : undefined,
    subjectAltNames: (subjectaltname.match(altName) ?? []).map(name => name.trim()),
    fingerprint256,
  };
}

/**
 * Writes a subject in the order of RFC 4514.
 * @param lines the subject from OpenSSL: one escaped part a line, ` + ` between a part's attributes
 */
function distinguishedName(lines: string): string {
  const parts = lines.split('\n').map(part => part.split(' + ').map(respelled).reverse().join('+'));
  return parts.reverse().join(',');
}

/** Stored names have `=` escaped in values and control characters unescaped, unlike OpenSSL's. */
function respelled(attribute: string): string {
  const valueAt = attribute.indexOf('=') + 1;
  const value = attribute.slice(valueAt).replace(/\\([\dA-F]{2})|\\.|=/g, (found, hex?: string) => {
    if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16));
    return found === '=' ? '\\=' : found;
  });
  return attribute.slice(0, valueAt) + value;
}
