/** Reads the authorities that a listener trusts for client certificates. */
import { X509Certificate } from 'node:crypto';

/** OpenSSL's trust settings in DER: SEQUENCE { SEQUENCE { id-kp-clientAuth } }. */
const trustedForClients = Buffer.from('300c300a06082b06010505070302', 'hex');

/** The certificates of a PEM text. Skips damaged ones, because TLS also works with such a text. */
export function certificatesIn(pem: string): X509Certificate[] {
  const blocks = pem.match(/-----BEGIN ([\w ]*CERTIFICATE)-----[^-]*-----END \1-----/g);
  return (blocks ?? []).flatMap(block => {
    try {
      return new X509Certificate(block);
    } catch {
      return [];
    }
  });
}

/** The intermediate authorities in a PEM text whose issuers are not in it. */
export function authoritiesWithoutIssuer(pem: string): X509Certificate[] {
  const all = certificatesIn(pem);
  const subjects = new Set(all.map(({ subject }) => subject));
  return all.filter(({ ca, issuer }) => ca && !subjects.has(issuer));
}

/**
 * Lets a client's chain end at an intermediate authority whose issuer is not in `pem`. Node's
 * `allowPartialTrustChain` would end every chain early, and no longer notice an expired root.
 */
export function withIntermediatesTrusted(pem: string): string {
  // A text with trust settings of its own already says what is wanted.
  if (pem.includes('BEGIN TRUSTED CERTIFICATE')) return pem;
  const blocks = authoritiesWithoutIssuer(pem).map(({ raw }) => {
    const lines = Buffer.concat([raw, trustedForClients])
      .toString('base64')
      .match(/.{1,64}/g)!;
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines.join('\n')}\n-----END TRUSTED CERTIFICATE-----\n`;
  });
  // Of two copies of a certificate, OpenSSL keeps the first.
  return blocks.join('') + pem;
}
