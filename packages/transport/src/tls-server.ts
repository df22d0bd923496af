/** The rules that every TLS listener shares, for listeners in other packages. */
export { handshakeMsDefault, handshakesMaxDefault } from './socket/pending-handshakes.ts';
export { describeCertificate } from './stream/peer-certificate.ts';
export {
  handshakeRecord,
  isRecordWhole,
  requiresTrust,
  secureContextOptions,
} from './tls/tls-acceptor.ts';
