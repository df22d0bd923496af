/** The interface that a method of enhanced authentication implements. Types only. */
import type { Awaitable } from '../call-options.ts';

/**
 * One exchange in which the client proves its identity, and may verify the server's. If a function
 * throws, the connection ends: with that error if it is an `MqttError`, otherwise with code
 * 'authentication-failed'.
 */
export interface AuthExchange {
  /**
   * Returns the Authentication Data for CONNECT, or for the AUTH that starts a re-authentication.
   */
  first(): Awaitable<Uint8Array | undefined>;
  /** Returns the Authentication Data that answers the server's challenge `data`. */
  answer(data: Uint8Array | undefined): Awaitable<Uint8Array | undefined>;
  /** Checks the server's final `data` after it has accepted the client. Throws to reject it. */
  finish(data: Uint8Array | undefined): Awaitable<void>;
}

/** A method of enhanced authentication. */
export interface AuthMethod {
  /** The name of the Authentication Method, such as `SCRAM-SHA-256`. */
  readonly method: string;
  /** Called for every attempt to connect, and for every re-authentication. */
  begin(): AuthExchange;
}
