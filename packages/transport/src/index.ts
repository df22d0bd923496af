export type {
  ByteStream,
  HttpRequest,
  Listener,
  PeerCertificate,
  StreamHandlers,
} from './byte-stream.ts';
export { MemoryNetwork } from './memory-network.ts';
export { type MemoryPairOptions, memoryPair } from './memory-stream.ts';
