/** The identity of the other end of a connection. */
import type { Socket } from 'node:net';
import type { PeerCertificate } from './byte-stream.ts';
import { plainAddress } from './plain-address.ts';

/** The fields of a stream of the same names. */
export interface Peer {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly claimedAddress?: string | undefined;
  readonly peerCertificate?: PeerCertificate | undefined;
}

/** The socket's direct peer, which may be a proxy. */
export function peerOf(socket: Socket): Peer {
  return { remoteAddress: plainAddress(socket.remoteAddress), remotePort: socket.remotePort ?? 0 };
}
