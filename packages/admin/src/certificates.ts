/** Decides whether a certificate needs the operator's attention. */

export interface CertificateInfo {
  readonly file: string;
  /** The subject alternative names, or else the subject. */
  readonly names: string;
  readonly validFromMs: number;
  readonly expiresAtMs: number;
}

export const certificateStates = ['valid', 'expiring', 'expired', 'not yet valid'] as const;

interface CertificateAlarm {
  readonly name: string;
  readonly severity: 'warning' | 'critical';
  readonly message: string;
}

const warningMs = 28 * 86_400_000;

/** ACME clients renew with a third of the lifetime left, so a warning waits for the last quarter. */
export function certificateState(
  { validFromMs, expiresAtMs }: CertificateInfo,
  nowMs: number,
): (typeof certificateStates)[number] {
  if (nowMs > expiresAtMs) return 'expired';
  if (nowMs < validFromMs) return 'not yet valid';
  return expiresAtMs - nowMs < Math.min(warningMs, (expiresAtMs - validFromMs) / 4)
    ? 'expiring'
    : 'valid';
}

export function certificateAlarms(
  certificates: readonly CertificateInfo[],
  nowMs: number,
): CertificateAlarm[] {
  const day = (atMs: number): string => new Date(atMs).toISOString().slice(0, 10);
  return certificates.flatMap(certificate => {
    const state = certificateState(certificate, nowMs);
    if (state === 'valid') return [];
    const { file, validFromMs, expiresAtMs } = certificate;
    const problem = {
      expiring: `expires on ${day(expiresAtMs)}; renew it`,
      expired: `expired on ${day(expiresAtMs)}; renew it`,
      'not yet valid': `is not valid before ${day(validFromMs)}; check the clock`,
    }[state];
    const severity = state === 'expiring' ? 'warning' : 'critical';
    return { name: 'certificate', severity, message: `the certificate ${file} ${problem}` };
  });
}
