export type { AttachOptions } from './attach-web-socket.ts';
export type { AttemptOptions } from './attempt.ts';
export type { ListenPortOptions } from './bound-server.ts';
export { connectTls, connectWebSocket } from './connect-on-demand.ts';
export { listenOnEveryAddress } from './every-address.ts';
export { claimedRemoteAddress } from './forwarded-client.ts';
export { guardOnStream } from './guard-on-stream.ts';
export { linkedDuplexes } from './linked-duplexes.ts';
export {
  acceptWebSocket,
  attachWebSocket,
  listenTls,
  listenWebSocket,
} from './listen-on-demand.ts';
export { Networks } from './networks.ts';
export { duplexStream } from './socket-stream.ts';
export { type ConnectTcpOptions, connectTcp } from './tcp-connect.ts';
export { listenTcp } from './tcp-listener.ts';
export type { TlsCertificate, TlsCredentials, TlsServerOptions } from './tls-acceptor.ts';
export type { ConnectTlsOptions, TlsClientOptions } from './tls-connect.ts';
export type { ListenTlsOptions, TlsListener } from './tls-listener.ts';
export { type ConnectUnixOptions, connectUnix } from './unix-connect.ts';
export { type ListenUnixOptions, listenUnix } from './unix-listener.ts';
export { refuseUpgrade, type Upgrade } from './upgrade.ts';
export type { UpgradeOptions } from './upgrades.ts';
export { type ConnectUrlOptions, checkServerUrl, connectUrl } from './url-connect.ts';
export {
  type ListenUrlOptions,
  listenUrl,
  type UrlListener,
} from './url-listen.ts';
export type { ConnectWebSocketOptions } from './web-socket-connect.ts';
export type { ListenWebSocketOptions } from './web-socket-listener.ts';
