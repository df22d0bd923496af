/** The state of a connection's enhanced authentication. */
import type { ConnectPacket } from '@godwit/protocol';
import type { AuthExchange, AuthMethod } from '../hooks/auth-method.ts';

export class Authentication {
  readonly method: AuthMethod;
  /** The running exchange; null after it has succeeded. */
  exchange: AuthExchange | null;
  /** Number of challenges sent in the running exchange. */
  challenges: number;
  /** The CONNECT that waits for the first exchange; null after that has succeeded. */
  connect: ConnectPacket | null;

  constructor(method: AuthMethod, connect: ConnectPacket) {
    this.method = method;
    this.exchange = null;
    this.challenges = 0;
    this.connect = connect;
  }
}
