/** One connection to Redis. Replies are bytes, commands time out, and errors are classified. */
import { isIP } from 'node:net';
import { createClient, RESP_TYPES } from '@redis/client';
import { addressOf, connectInTurn, securedUrl } from '../connecting.ts';
import type { FlowContext, RemoteConfig } from '../remote.ts';
import { RemoteError, toRemoteError } from '../remote-error.ts';
import { withTimeout } from '../waiting.ts';

export interface RedisConnection {
  /** Calls `listener` when the connection is lost. */
  onError(listener: (error: RemoteError) => void): void;
  command<Reply>(...args: (string | Buffer)[]): Promise<Reply>;
  subscribe(pattern: string, listener: (payload: Buffer, channel: Buffer) => void): Promise<void>;
  close(): Promise<void>;
}

const asBytes = { typeMapping: { [RESP_TYPES.BLOB_STRING]: Buffer } };

/** Splits `hash/a/b` into the type `hash` and the name `a/b`. */
export function splitPlace(place: string): [type: string, name: string] {
  const slash = place.indexOf('/');
  return [place.slice(0, slash), place.slice(slash + 1)];
}

/**
 * Connects to the first server on which `prepare` succeeds, and returns the result of `prepare`. With
 * the option `sentinel`, the URL's servers are asked for the primary.
 */
export function connectRedis<T>(
  remote: RemoteConfig,
  flow: FlowContext,
  prepare: (connection: RedisConnection) => Promise<T>,
): Promise<T> {
  return connectInTurn(remote.urls, async url => {
    const group = url.searchParams.get('sentinel');
    const address =
      group === null ? addressOf(url, 6379) : await askSentinel(remote, url, group, flow);
    const connection = await connect(
      remote,
      url,
      { ...address, database: Number(url.pathname.slice(1)) },
      flow,
    );
    try {
      // A sentinel may not know of a failover yet.
      if (group !== null && String((await connection.command<Buffer[]>('ROLE'))[0]) !== 'master') {
        throw new RemoteError('down', `${address.host}:${address.port} is no longer the primary`);
      }
      const result = await prepare(connection);
      if (flow.onLost) connection.onError(flow.onLost);
      return result;
    } catch (error) {
      await connection.close();
      throw error;
    }
  });
}

/** Returns the address of the primary. A sentinel gets the password only if it asks for one. */
async function askSentinel(
  remote: RemoteConfig,
  url: URL,
  group: string,
  flow: FlowContext,
): Promise<{ host: string; port: number }> {
  const ask = async (config: RemoteConfig): Promise<Buffer[] | null> => {
    const { command, close } = await connect(config, url, addressOf(url, 26_379), flow);
    try {
      return await command('SENTINEL', 'GET-MASTER-ADDR-BY-NAME', group);
    } finally {
      await close();
    }
  };
  const reply = await ask({ urls: remote.urls, tls: remote.tls }).catch((error: Error) =>
    error.message.startsWith('NOAUTH') && remote.password ? ask(remote) : Promise.reject(error),
  );
  if (reply === null)
    throw new RemoteError('failed', `the sentinel knows no primary named ${group}`);
  return { host: String(reply[0]), port: Number(String(reply[1])) };
}

async function connect(
  remote: RemoteConfig,
  url: URL,
  { database, ...address }: { host: string; port: number; database?: number },
  flow: FlowContext,
): Promise<RedisConnection> {
  const call = <Reply>(send: () => Promise<Reply>): Promise<Reply> =>
    withTimeout(flow.clock, send).catch(error => Promise.reject(redisError(error)));
  // The library's 5 s are too short for TLS on a slow line.
  const socket = { ...address, connectTimeout: 15_000, reconnectStrategy: false as const };
  const servername = isIP(socket.host) ? undefined : socket.host;
  const isSecure = securedUrl(remote, url).protocol === 'rediss:';
  const client = createClient({
    RESP: 2,
    socket: isSecure ? { ...socket, ...remote.tls, servername, tls: true } : socket,
    username: remote.username,
    password: remote.password,
    database,
    disableClientInfo: true,
    commandOptions: { timeout: undefined },
  });
  // Pending commands reject with the same error.
  client.on('error', () => {});
  const close = async (): Promise<void> => {
    if (client.isOpen) client.destroy();
  };
  await call(() => client.connect()).catch(error => close().then(() => Promise.reject(error)));
  return {
    onError: listener => client.once('error', error => listener(redisError(error))),
    command: (...args) => call(() => client.sendCommand(args, asBytes)),
    subscribe: (pattern, listener) => call(() => client.pSubscribe(pattern, listener, true)),
    close,
  };
}

function redisError(cause: unknown): RemoteError {
  const error = toRemoteError(cause);
  if (/^(MOVED|CROSSSLOT) /.test(error.message)) {
    return new RemoteError(
      'down',
      `${error.message}: list all nodes of the cluster in the URL, and use a fixed key`,
    );
  }
  const needsOperator = /^(WRONGPASS|NOAUTH|NOPERM|WRONGTYPE|ERR (AUTH|DB|ACL|The user))/;
  return needsOperator.test(error.message) ? new RemoteError('failed', error.message) : error;
}
