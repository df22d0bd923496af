/** Counters kept outside the broker: connections that never reached it, and file reloads. */
export class ServerMetrics {
  /** Connections that could not be accepted, for example for lack of file descriptors. */
  acceptErrors = 0;
  /** Connections that ended during the PROXY, TLS or WebSocket handshake. */
  handshakesFailed = 0;
  certificateReloads = 0;
  /** Reloads that failed and left the previous certificates in use. */
  certificateReloadsFailed = 0;
}
