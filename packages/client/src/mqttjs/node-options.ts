/**
 * Warns of options that the standard WebSocket cannot honour. They are no error, because programs
 * share one set of options between Node and a page, and MQTT.js connects with them.
 */
import { warnOnce } from '../unknown-names.ts';
import type { TransportOptions } from './transport-options.ts';

const names = [
  'ca',
  'cert',
  'key',
  'pfx',
  'servername',
  'rejectUnauthorized',
  'checkServerIdentity',
  'socksProxy',
  'wsOptions',
] as const;

export function warnOfNodeOptions(options: TransportOptions): void {
  for (const name of names) {
    const value = options[name];
    // The standard WebSocket always checks the certificate.
    if (value != null && value !== true)
      warnOnce(`the standard WebSocket cannot use the option '${name}'`);
  }
}
