/** The part of a connection that the session and the keep alive use. Types only. */
import type { ClientPacket } from '@godwit/protocol/client';
import type { Settle } from '../call.ts';

/** `Connection` implements and documents these members. */
export interface Link {
  send(packet: ClientPacket, onTaken?: (taken: boolean) => void): boolean;
  reauthenticate(waiter: Settle<void>): void;
  fail(error: unknown): void;
  readonly isPaused: boolean;
  throttle(): void;
  flush(): void;
}
