/**
 * What the session asks of a store that outlives the process: it is told of every change before
 * the server can see it, and gives the session back at the next start. Types only.
 */

import type { ConnectPacket } from '@godwit/protocol/client';
import type { Clock } from '@godwit/runtime';
import type { MqttError } from '../errors.ts';
import type { Publication } from './publication.ts';

export interface StoredSession {
  /** False when no server has accepted it yet. */
  readonly isKnown: boolean;
  /** As they were when the process ended, in the order of the log. */
  readonly messages: readonly Publication[];
  /** Identifiers of QoS 2 messages that were passed on, and not released by the server yet. */
  readonly inbound: readonly number[];
}

/**
 * Writes the session down. Changes are gathered and written in batches, in their order: what a
 * crash leaves is what the session was at one moment.
 */
export interface Journal {
  /**
   * A message enters the log; a call that waits until it is stored is answered then. The changes
   * below are nothing to a message that did not.
   * @throws RangeError when it cannot be encoded
   */
  add(publication: Publication): void;
  /** It is about to be sent for the first time; one of QoS 0 is thereby over. */
  sent(publication: Publication): void;
  /** The server has taken it over, of QoS 2: PUBREL is owed. */
  received(publication: Publication): void;
  /** It is to be sent as a new message. */
  unsent(publication: Publication): void;
  /** It is over. */
  remove(publication: Publication): void;
  /** A QoS 2 message of this identifier was passed on, and is not to be again. */
  remember(packetId: number): void;
  forget(packetId: number): void;
  /** The server knows the session by this name. */
  name(clientId: string): void;
  /** Calls once all changes so far are stored; at once if they are. Never after a failure. */
  whenStored(call: () => void): void;
  /** Stores what is not stored yet, and lets the store go. @throws MqttError 'store-failed' */
  close(): Promise<void>;
}

/** The part of a session that a store uses. */
export interface StoreOwner {
  readonly clock: Clock;
  readonly connect: ConnectPacket;
  journal: Journal | undefined;
  /** Makes the next connection resume the session of this client id. */
  goOn(clientId: string): void;
}

/**
 * Keeps one session beyond the process: `fileStore` of the entry `./node`, `indexedDbStore` of
 * `./indexed-db`, or one of your own by `tableStore` of `./store`.
 */
export interface SessionStore {
  /**
   * Takes the store, for one client at a time, and gives `session` its journal.
   * @param onFailure called at most once, when changes cannot be stored
   * @throws MqttError 'store-failed' when it is in use, damaged, or out of reach
   */
  open(session: StoreOwner, onFailure: (error: MqttError) => void): Promise<StoredSession>;
}
