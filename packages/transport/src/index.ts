export { MemoryNetwork } from './memory/memory-network.ts';
export { type MemoryPairOptions, memoryPair } from './memory/memory-stream.ts';
export type {
  ByteStream,
  HttpRequest,
  Listener,
  PeerCertificate,
  StreamHandlers,
} from './stream/byte-stream.ts';
