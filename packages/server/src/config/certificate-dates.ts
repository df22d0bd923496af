/** Reads when the certificates of a listener are valid. */
import { X509Certificate } from 'node:crypto';
import type { CertificateInfo } from '@godwit/admin';
import type { TlsCredentials } from '@godwit/transport/node';
import type { Config, ListenerConfig } from './config.ts';
import { credentialsOf } from './tls-files.ts';

/** Describes the listener's own certificates: the first one in each file. */
export function certificateDates(
  listener: ListenerConfig,
  { certificates }: TlsCredentials,
): CertificateInfo[] {
  const files = [listener, ...(listener.moreCertificates ?? [])];
  return certificates.map(({ cert }, at) => {
    const { subject, subjectAltName, validFromDate, validToDate } = new X509Certificate(cert);
    return {
      file: files[at].cert ?? '',
      names: subjectAltName ?? subject ?? '',
      validFromMs: validFromDate.getTime(),
      expiresAtMs: validToDate.getTime(),
    };
  });
}

/** Reads the certificates that a checked configuration names. */
export function configuredCertificates({ listeners }: Config): CertificateInfo[] {
  return listeners
    .filter(({ cert }) => cert !== undefined)
    .flatMap(listener => certificateDates(listener, credentialsOf(listener)));
}
