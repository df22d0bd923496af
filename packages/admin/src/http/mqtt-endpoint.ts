/** MQTT over WebSocket for signed-in users. The login supplies their identity and scopes. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { type AccessHooks, adminClientPrefix, type ConnectRequest } from '@godwit/broker';
import { ReasonCode } from '@godwit/protocol';
import { acceptWebSocket, refuseUpgrade } from '@godwit/transport/node';
import type { AdminSystem } from '../admin-system.ts';
import { type Access, type Caller, isSameOrigin } from './access.ts';
import { Problem } from './problem.ts';
import { apiPrefix } from './route.ts';

const path = `${apiPrefix}/mqtt`;

/** The prefix of a caller's client identifiers, which keeps it out of other clients' sessions. */
export function clientIdPrefix(name: string): string {
  return `${adminClientPrefix}${name}/`;
}

export class MqttEndpoint {
  readonly #system: AdminSystem;
  readonly #access: Access;
  readonly #open: Set<Duplex>;

  constructor(system: AdminSystem, access: Access) {
    this.#system = system;
    this.#access = access;
    this.#open = new Set();
  }

  /** Accepts or refuses a WebSocket upgrade request. */
  async accept(request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void> {
    let caller: Caller;
    try {
      caller = this.#admit(request);
    } catch (error) {
      refuseUpgrade(socket, error instanceof Problem ? error.status : 500);
      return;
    }
    const end = (): void => void socket.destroy();
    this.#open.add(socket);
    caller.login?.onEnd.add(end);
    socket.once('close', () => {
      this.#open.delete(socket);
      caller.login?.onEnd.delete(end);
    });
    const welcome = this.#system.broker.entrance({ access: accessOf(caller) });
    await acceptWebSocket({ request, socket, head }, welcome);
  }

  close(): void {
    for (const socket of this.#open) socket.destroy();
  }

  #admit(request: IncomingMessage): Caller {
    if (request.url?.split('?', 1)[0] !== path) throw new Problem(404, `expected ${path}`);
    // Browsers let every page ask for a WebSocket, and send their cookies along.
    if (request.headers.origin !== undefined && !isSameOrigin(request)) {
      throw new Problem(403, 'cross-origin request: Origin must match Host');
    }
    return this.#access.admit(request, 'known');
  }
}

function accessOf({ name, scopes, expiresAtMs }: Caller): AccessHooks {
  const mayRead = scopes.includes('read');
  const mayWrite = scopes.includes('write');
  const prefix = clientIdPrefix(name);
  return {
    authenticate({ clientId }: ConnectRequest) {
      if (clientId.startsWith(prefix)) {
        return { reasonCode: ReasonCode.success, username: name, expiresAtMs };
      }
      const reasonString = `expected a client identifier that begins with ${prefix}`;
      return { reasonCode: ReasonCode.clientIdentifierNotValid, reasonString };
    },
    authorizePublish: () => mayWrite,
    // A member of a shared subscription takes messages away from the others.
    authorizeSubscribe: (_, { filter }) => mayRead && (mayWrite || !filter.startsWith('$share/')),
    isStillWelcome: ({ clientId }) => clientId.startsWith(prefix),
  };
}
