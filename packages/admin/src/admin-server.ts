/** Opens and closes the admin listener and its background tasks. */

import { createServer, type RequestListener, type Server } from 'node:http';
import { systemClock } from '@godwit/runtime';
import type { Listener } from '@godwit/transport';
import { upgradeOnlyToWebSockets } from '@godwit/transport/internal';
import type { AdminSystem } from './admin-system.ts';
import type { Alarm } from './alarms/alarm.ts';
import { View } from './app/view.ts';
import type { HomeAdmin } from './homes/home-admin.ts';
import { Access, type AdminToken } from './http/access.ts';
import { AuditLog } from './http/audit-log.ts';
import { boundConnections } from './http/bound-connections.ts';
import { EventStreams } from './http/events.ts';
import { listenHttp } from './http/listen-http.ts';
import { type AdminUser, Logins } from './http/logins.ts';
import { MqttEndpoint } from './http/mqtt-endpoint.ts';
import { Pager } from './http/pager.ts';
import type { AdminProxy } from './http/proxy-sign-in.ts';
import { recordMqttClients } from './http/record-mqtt-clients.ts';
import { StreamServer } from './http/stream-server.ts';
import { AlarmPublisher } from './stats/alarm-publisher.ts';

const connectionsMax = 256;
const requestTimeoutMs = 10_000;
const loginSecondsDefault = 12 * 3600;

export interface AdminOptions {
  readonly system: AdminSystem;
  /** Makes the listener of the first home answer for all homes. */
  readonly home?: HomeAdmin | undefined;
  readonly host: string;
  /** 0 lets the system choose. */
  readonly port: number;
  /** Without tokens and users, every caller has full access. Use that only on loopback. */
  readonly tokens: readonly AdminToken[];
  /** People who may sign in; nobody by default. */
  readonly users?: readonly AdminUser[];
  /** A proxy that signs people in; none by default. */
  readonly proxy?: AdminProxy | undefined;
  /**
   * Gets a function that replaces the tokens and users; the result is closed with the listener. A
   * login survives a replacement if its user is the same object as before.
   */
  readonly watchCredentials?: (
    replace: (
      tokens: readonly AdminToken[],
      users: readonly AdminUser[],
      proxy?: AdminProxy,
    ) => void,
  ) => Running;
  /** Lifetime of a login; 12 hours by default. */
  readonly loginSeconds?: number;
  /** Folder of a dashboard's built files, to be served at `/`. */
  readonly pages?: string | undefined;
  /** Rate limit per token or address. */
  readonly requestsPerSecondMax: number;
}

type HandlerOptions = Omit<AdminOptions, 'host' | 'port'>;

/** Who may use an admin listener, and how often. */
export type AdminAccess = Omit<HandlerOptions, 'system' | 'home' | 'pages'>;

/** A task that runs until the listener closes. */
interface Running {
  close(): void;
}

export class AdminServer {
  /** For example `http://127.0.0.1:9090`. */
  readonly url: string;
  readonly #server: Server;
  readonly #listener: Listener;
  readonly #running: readonly Running[];

  /** Rejects with the system's error when it cannot listen. */
  static async listen(options: AdminOptions): Promise<AdminServer> {
    const { system, host, port } = options;
    const { server, running } = httpServer(options);
    const onAcceptError = (error: Error): void =>
      system.audit('cannot accept a connection', { error: error.message });
    try {
      return new AdminServer(server, await listenHttp(server, host, port, onAcceptError), running);
    } catch (error) {
      for (const one of running) one.close();
      throw error;
    }
  }

  private constructor(server: Server, listener: Listener, running: readonly Running[]) {
    this.url = `http://${listener.address}`;
    this.#listener = listener;
    this.#server = server;
    this.#running = running;
  }

  /** Ends streams and connections; resolves when the address is free. */
  async close(): Promise<void> {
    for (const one of this.#running) one.close();
    const closed = this.#listener.close();
    this.#server.closeAllConnections();
    await closed;
  }
}

/** An admin listener without a port of its own: it serves the connections that it is given. */
export class AdminHandler extends StreamServer {
  readonly #running: readonly Running[];
  readonly #view: View;
  #openChanges = 0;

  constructor(options: HandlerOptions) {
    const { server, running, view } = httpServer(options);
    super(server);
    this.#running = running;
    this.#view = view;
    server.on('request', ({ method }, response) => {
      if (method === 'GET') return;
      this.#openChanges += 1;
      response.once('close', () => {
        this.#openChanges -= 1;
      });
    });
  }

  /** Whether an HTTP request other than a GET still waits for its answer. */
  get hasOpenChanges(): boolean {
    return this.#openChanges > 0;
  }

  /** The list of `GET /alarms`. */
  alarms(): readonly Alarm[] {
    return this.#view.alarms();
  }

  override close(): void {
    for (const one of this.#running) one.close();
    super.close();
  }
}

function httpServer(options: HandlerOptions): {
  server: Server;
  running: readonly Running[];
  view: View;
} {
  const { system, tokens, requestsPerSecondMax, pages } = options;
  const { users = [], loginSeconds = loginSecondsDefault } = options;
  const logins = new Logins(users, loginSeconds, system.clock);
  const access = new Access(tokens, logins, requestsPerSecondMax, system.clock);
  access.trust(options.proxy);
  const events = new EventStreams(system);
  const view = new View(system, options.home);
  const { process, stats } = view;
  const auditLog = new AuditLog(system);
  const mqtt = new MqttEndpoint(system, access, auditLog);
  const credentials = options.watchCredentials?.((newTokens, newUsers, proxy) => {
    access.replaceCredentials(newTokens, newUsers);
    access.trust(proxy);
    // Streams outlive the check of their credentials, so their readers have to connect again.
    events.close();
    mqtt.revokeAll();
  });
  const pager = new Pager(system.clock);
  const running = [events, pager, mqtt, view, auditLog, ...(credentials ? [credentials] : [])];
  running.push(new AlarmPublisher(system, () => view.alarms(), true));
  const parts = { system, access, auditLog, events, pager, process, stats, view, pages };
  // The routes and their framework take longer to load than the broker, so the first request does it.
  let listener: Promise<RequestListener> | undefined;
  const server = createServer((request, response) => {
    listener ??= loadApp().then(app => app.requestListener(parts));
    listener.then(
      listen => listen(request, response),
      (error: Error) => {
        system.audit('request failed', { error: error.message });
        response.writeHead(500).end();
      },
    );
  });
  upgradeOnlyToWebSockets(server);
  recordMqttClients(server, system);
  server.on('upgrade', (request, socket, head) => void mqtt.accept(request, socket, head));
  boundConnections(server, connectionsMax);
  server.requestTimeout = requestTimeoutMs;
  return { server, running, view };
}

/** Loads zod, the routes and their framework in turns, because together they would hold up all clients. */
async function loadApp(): Promise<typeof import('./app/admin-app.ts')> {
  const turn = (): Promise<void> => new Promise(next => systemClock.defer(next));
  await import('./routes/paging.ts').then(turn);
  await import('./routes/server-routes.ts').then(turn);
  await import('./routes/api-routes.ts').then(turn);
  return import('./app/admin-app.ts').finally(turn);
}
