/** The public face of a mesh: brokers, called homes, that divide the sessions and act as one. */
import type { ByteStream } from '@godwit/transport';
import type { ShareMap, ShareStore } from './share-map.ts';

export interface MeshOptions {
  /** This home's name in the share map. */
  readonly self: string;
  readonly store: ShareStore;
  /**
   * Opens a fresh stream whose far end goes to `Mesh.accept` of `home`. Of two homes, the one whose
   * name sorts first dials. After a failure it dials again. The stream must be authenticated.
   */
  dial(home: string): ByteStream | Promise<ByteStream>;
  /**
   * All homes end together, as threads of one process do. Messages are then stored on their way
   * only for stored subscriptions. Default: false.
   */
  readonly diesTogether?: boolean | undefined;
  /** The longest that a silent home delays SUBACK. Equal on all homes. Default: 3,000. */
  readonly leaseMs?: number | undefined;
  /** Upper bound on the bytes that wait for one peer. Default: 1 GiB, of which 16 MiB in memory. */
  readonly queueBytesMax?: number | undefined;
  /** Upper bound on the shares that move in one step. Default: 64. */
  readonly sharesPerMove?: number | undefined;
  /** Gets a line for the log when a link breaks or a move fails. */
  readonly onWarning?: ((text: string) => void) | undefined;
  /** Gets the lines about broken links instead of `onWarning`. */
  readonly onLinkWarning?: ((text: string) => void) | undefined;
  /** Whether clients of 5.0 get a DISCONNECT when their share moves. Default: always. */
  readonly notifies?: () => boolean;
  /** While this returns true, a leaving home gives away its shares but stays in the map. Default: never. */
  readonly mustStay?: () => boolean;
}

/** Another home, as this home sees it. Counters start with the broker. */
export interface PeerStatus {
  readonly name: string;
  readonly isLinked: boolean;
  /** Filters and group members that the peer has announced. */
  readonly filters: number;
  readonly messagesSent: number;
  readonly messagesReceived: number;
  /** QoS 0 messages that found the link down or full. */
  readonly messagesDropped: number;
  readonly bytesSent: number;
  readonly bytesReceived: number;
  /** Messages that the peer has not confirmed yet. */
  readonly queuedMessages: number;
  readonly queuedBytes: number;
  readonly linksLost: number;
}

export interface MeshStatus {
  readonly self: string;
  readonly mapVersion: number;
  /** The number of shares that this home has. */
  readonly shares: number;
  /** Shares in the whole mesh that still have to move. */
  readonly sharesToMove: number;
  /** Moves away from this home since it started. */
  readonly movesCompleted: number;
  readonly movesAborted: number;
  /** Total time for which moves have held back publishers. */
  readonly pausedMs: number;
  readonly peers: readonly PeerStatus[];
}

/** Answers a request. If it throws, the asker's promise rejects with the error's text. */
export type MeshService = (body: Uint8Array, from: string) => Uint8Array | Promise<Uint8Array>;

export interface Mesh {
  readonly self: string;
  /** The newest map that this home knows. Available once the broker has started. */
  readonly map: ShareMap;
  /** Neither this run nor an earlier one has had the copy that {@link expectSettings} names. */
  readonly lacksSettings: boolean;
  /**
   * Call this before the start on a home that copies its users and rules from another. A new home
   * then takes no shares until `copied` resolves, in this run or a later one.
   */
  expectSettings(copied: Promise<void>): void;
  status(): MeshStatus;
  /** Takes a fresh stream that another home has dialled. Before the start it is closed. */
  accept(stream: ByteStream): void;
  /** Whether this home admits the client now: it has the share, and the share is not moving. */
  serves(clientId: string): boolean;
  /** Reads the store now instead of within a second. Never rejects. */
  refresh(): Promise<void>;
  /** Calls `listener` after the map or a link has changed. @returns a function that removes it */
  onChange(listener: () => void): () => void;
  /** Resolves once this home is linked with all others and has their filters, or has stopped. */
  whenLinked(): Promise<void>;
  serve(service: string, answer: MeshService): void;
  /**
   * Asks a service of a home, which may be this one. A request or answer has at most 32 MiB.
   * Rejects if the home is not linked, the link breaks, 4,096 requests to the service are open, or
   * `timeoutMs` (default 10,000) pass.
   */
  ask(home: string, service: string, body: Uint8Array, timeoutMs?: number): Promise<Uint8Array>;
}
