/** Reads when the certificates of a listener are valid. */
import { X509Certificate } from 'node:crypto';
import type { CertificateInfo } from '@godwit/admin';
import type { TlsCredentials } from '@godwit/transport/node';
import { certificatesIn } from '@godwit/transport/tls-server';
import type { Config, ListenerConfig } from '../config.ts';
import { credentialsOf } from './tls-files.ts';

/** Upper bound on the authorities listed for one file. Those that expire first are listed. */
const authoritiesMax = 16;

/** Describes the listener's certificates, their intermediates, and the authorities of its clients. */
export function certificateDates(
  listener: ListenerConfig,
  { certificates, ca }: TlsCredentials,
): CertificateInfo[] {
  const files = [listener, ...(listener.moreCertificates ?? [])];
  const chains = certificates.flatMap(({ cert }, at) => {
    const file = files[at].cert ?? '';
    return [
      describe(file, new X509Certificate(cert)),
      ...authorities(file, certificatesIn(cert).slice(1)),
    ];
  });
  const source = [listener.ca, listener.caFolder].filter(Boolean).join(' or ');
  return [...chains, ...authorities(source, certificatesIn(ca ?? ''))];
}

/** Names each authority by file and subject. A renewed one stands in for its older versions. */
function authorities(file: string, certificates: readonly X509Certificate[]): CertificateInfo[] {
  const byExpiry = (a: CertificateInfo, b: CertificateInfo): number =>
    a.expiresAtMs - b.expiresAtMs;
  const all = certificates.map(one => describe(`${file} (${subjectOf(one)})`, one)).sort(byExpiry);
  const newest = new Map(all.map(one => [one.file, one]));
  return [...newest.values()].sort(byExpiry).slice(0, authoritiesMax);
}

function describe(file: string, certificate: X509Certificate): CertificateInfo {
  return {
    file,
    names: certificate.subjectAltName ?? subjectOf(certificate),
    validFromMs: certificate.validFromDate.getTime(),
    expiresAtMs: certificate.validToDate.getTime(),
  };
}

function subjectOf({ subject = '' }: X509Certificate): string {
  return subject.replaceAll('\n', ', ');
}

/** Reads the certificates that a checked configuration names. */
export function configuredCertificates({ listeners }: Config): CertificateInfo[] {
  return listeners
    .filter(({ cert }) => cert !== undefined)
    .flatMap(listener => certificateDates(listener, credentialsOf(listener)));
}
