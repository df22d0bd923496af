/** The rules that every WebSocket listener shares, for listeners in other packages. */
export { forwardedClient } from './forwarded-client.ts';
export { cookiesOf } from './http-request.ts';
export type { Peer } from './peer.ts';
export {
  chooseSubprotocol,
  closeMs,
  frameBytesMax,
  headerBytesMax,
  isForPath,
  noSubprotocol,
  sharedMessageBytes,
  strangerMessageBytes,
  tooLargeCause,
} from './web-socket-rules.ts';
