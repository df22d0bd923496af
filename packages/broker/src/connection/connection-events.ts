/** The events that a connection passes on to the packet handlers. */
import type { LeaveReason } from '../session/departure.ts';

export interface ConnectionEvents<Connection> {
  /** The reader is at a PUBLISH of an open connection. A promise pauses reading until it settles. */
  onPublish(connection: Connection): void | Promise<void>;
  /** The reader is at a packet that `onPublish` does not get. */
  onPacket(connection: Connection): void | Promise<void>;
  /** The reader is at a PUBLISH that exceeds the client's rate limit. */
  onPublishRefused(connection: Connection): void;
  /** All complete packets of a chunk were handled, and its memory is about to be reused. */
  onChunkEnd(connection: Connection): void;
  /** The client has hung up. The handler must terminate the connection. */
  onLeft(connection: Connection): void;
  /** The connection is over: its stream is closed or about to be. Called once. */
  onGone(connection: Connection, reason: LeaveReason): void;
  /** The stream is closed. Called once, after `onGone`. */
  onClosed(connection: Connection): void;
}
