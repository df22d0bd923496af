/** What a server counts beside its broker: connections that never got there, and files read again. */
export class ServerMetrics {
  /** Connections that could not be accepted, for example for lack of file descriptors. */
  acceptErrors = 0;
  /** Connections that ended on their way through PROXY header, TLS and WebSocket request. */
  handshakesFailed = 0;
  certificateReloads = 0;
  /** Reloads that failed and left the previous certificates in use. */
  certificateReloadsFailed = 0;
}
