/** The TLS options for a server under test. */
import type { TlsClientOptions } from '@godwit/transport/node';

/** How to trust a server that speaks TLS. */
export interface TargetTls extends Pick<TlsClientOptions, 'rejectUnauthorized'> {
  /** Trusted certificates, as in `TlsClientOptions`. */
  readonly ca?: string;
}
