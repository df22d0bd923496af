/**
 * Two connections to each log server: one for the records of files, and one for all else, so that
 * a lease never waits behind data. Requests use one server and move to the next when it fails, so a
 * dead or frozen server costs one timeout rather than a reconnect.
 */
import { type Clock, sleep } from '@godwit/runtime';
import type { ServerState } from '@godwit/storage-local/replicated';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { transferMsMax, whileProgressing } from './while-progressing.ts';

const reconnectMs = 500;
const pingMs = 1_000;
const pingsKept = 7;
/** A server is slow when its median round trip exceeds this, and five times the fastest one's. */
const slowMs = 50;

export interface PoolOptions {
  /** URLs such as `nats://10.0.0.1:4222`. */
  readonly servers: readonly string[];
  /** PEM files; they are read again for each connection. */
  readonly tls?: { readonly ca: string; readonly cert: string; readonly key: string } | undefined;
  readonly clock: Clock;
}

interface Member {
  readonly url: string;
  connection: NatsConnection | null;
  /** The connection for data. It is open whenever `connection` is. */
  bulk: NatsConnection | null;
  info: NatsConnection['info'];
  error: string;
  pingsMs: number[];
}

export class ServerPool {
  readonly #options: PoolOptions;
  readonly #members: readonly Member[];
  readonly #closing = new AbortController();
  #preferred = 0;

  /** Connects in the background and never gives up. */
  constructor(options: PoolOptions, onConnect: (connection: NatsConnection) => void) {
    this.#options = options;
    const fresh = { connection: null, bulk: null, info: undefined, error: 'not connected yet' };
    this.#members = options.servers.map(url => ({ ...fresh, url, pingsMs: [] }));
    for (const member of this.#members) void this.#keepConnected(member, onConnect);
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  get states(): readonly ServerState[] {
    const medians = this.#members.map(({ pingsMs }) =>
      pingsMs.length < pingsKept ? null : pingsMs.toSorted((a, b) => a - b)[pingsKept >> 1],
    );
    const fastestMs = Math.min(...medians.filter(median => median !== null));
    return this.#members.map(({ url, connection, info, error }, at) => ({
      url,
      name: info?.server_name ?? '',
      id: info?.server_id ?? '',
      version: info?.version ?? '',
      error: connection === null ? error : null,
      isSlow: (medians[at] ?? 0) > Math.max(slowMs, 5 * fastestMs),
      hasJetStream: info?.jetstream === true,
      payloadBytesMax: info?.max_payload ?? 0,
    }));
  }

  /** Sends the next requests to the server of this name, if there is one. */
  prefer(name: string): void {
    const at = this.#members.findIndex(({ info }) => info?.server_name === name);
    if (at >= 0) this.#preferred = at;
  }

  /** Runs `request` on a connected server. If it rejects, later requests use the next server. */
  use<T>(request: (connection: NatsConnection) => Promise<T>): Promise<T> {
    return this.#onServer(request);
  }

  /**
   * Like {@link use}, on the connection for data.
   * @param idleMs the request fails when it has made no progress for this long
   */
  transfer<T>(request: (connection: NatsConnection) => Promise<T>, idleMs: number): Promise<T> {
    return this.#onServer((connection, bulk) => {
      const line = { flush: () => bulk.flush(), ping: () => connection.flush() };
      return whileProgressing(request(bulk), line, this.#options.clock, idleMs);
    });
  }

  /** Runs background work on a connected server. Its failure does not move other requests. */
  async aside<T>(request: (connection: NatsConnection) => Promise<T>): Promise<T> {
    const members = [this.#members[this.#preferred], ...this.#members];
    const connection = members.find(member => member.connection !== null)?.connection;
    if (!connection) throw new Error('no server is reachable');
    return request(connection);
  }

  async #onServer<T>(
    request: (connection: NatsConnection, bulk: NatsConnection) => Promise<T>,
  ): Promise<T> {
    const { length } = this.#members;
    for (let step = 0; step < length; step += 1) {
      const at = (this.#preferred + step) % length;
      const { connection, bulk } = this.#members[at];
      if (connection === null || bulk === null) continue;
      this.#preferred = at;
      try {
        return await request(connection, bulk);
      } catch (error) {
        if (this.#preferred === at) this.#preferred = (at + 1) % length;
        throw error;
      }
    }
    throw new Error('no server is reachable');
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.allSettled(this.#members.map(disconnect));
  }

  async #keepConnected(member: Member, onConnect: (to: NatsConnection) => void): Promise<void> {
    while (!this.isClosed) {
      try {
        // The pings of the other connection tell whether the server lives; these wait behind data.
        const bulk = await this.#connect(new URL(member.url), transferMsMax / 4);
        member.bulk = bulk;
        const connection = await this.#connect(new URL(member.url), 2_000);
        member.connection = connection;
        member.info = connection.info;
        onConnect(connection);
        if (this.isClosed) await disconnect(member);
        // A failed ping means that the connection has closed.
        this.#ping(member, connection).catch(() => {});
        member.error =
          ((await Promise.race([connection.closed(), bulk.closed()])) as Error | undefined)
            ?.message ?? 'connection closed';
      } catch (error) {
        member.error = (error as Error).message;
      }
      void disconnect(member);
      member.connection = null;
      member.bulk = null;
      member.pingsMs = [];
      await sleep(this.#options.clock, reconnectMs, this.#closing.signal);
    }
  }

  #connect({ host, hostname }: URL, pingInterval: number): Promise<NatsConnection> {
    const { tls } = this.#options;
    // Without `host`, Node would check the certificate of an IP address against "localhost".
    const secure = tls && {
      caFile: tls.ca,
      certFile: tls.cert,
      keyFile: tls.key,
      host: hostname.replace(/^\[|\]$/g, ''),
    };
    return connect({
      servers: host,
      tls: secure,
      reconnect: false,
      ignoreClusterUpdates: true,
      noAsyncTraces: true,
      timeout: 3_000,
      pingInterval,
      maxPingOut: 2,
    });
  }

  async #ping(member: Member, connection: NatsConnection): Promise<void> {
    while (!connection.isClosed()) {
      const roundTripMs = await connection.rtt();
      member.pingsMs = [...member.pingsMs, roundTripMs].slice(-pingsKept);
      await sleep(this.#options.clock, pingMs, this.#closing.signal);
    }
  }
}

async function disconnect({ connection, bulk }: Member): Promise<void> {
  await Promise.allSettled([connection?.close(), bulk?.close()]);
}
