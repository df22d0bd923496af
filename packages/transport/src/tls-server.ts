/** The rules that every TLS listener shares, for listeners in other packages. */
export { handshakeMsDefault, handshakesMaxDefault } from './arrivals.ts';
export { describeCertificate } from './peer-certificate.ts';
export {
  handshakeRecord,
  isRecordWhole,
  requiresTrust,
  secureContextOptions,
} from './tls-acceptor.ts';
