/** Enhanced authentication as a method of it is written. */

import type { ConnectPacket } from '@godwit/protocol/client';
import type { Clock } from '@godwit/runtime';
import type { AuthMethod } from './auth-method.ts';
import { Authentication } from './authentication.ts';

/** What the option `auth` takes. */
export interface EnhancedAuth extends AuthMethod {
  /** @internal for one connection, whose CONNECT is given its beginning */
  start(clock: Clock, timeoutMs: number, connect: ConnectPacket): Promise<Authentication>;
}

/** Makes a method of your own fit for the option `auth`. */
export function enhancedAuth(method: AuthMethod): EnhancedAuth {
  return {
    method: method.method,
    begin: () => method.begin(),
    async start(clock, timeoutMs, connect) {
      const authentication = new Authentication(method, clock, timeoutMs);
      const authenticationData = await authentication.begin();
      if (authenticationData) connect.properties = { ...connect.properties, authenticationData };
      return authentication;
    },
  };
}
