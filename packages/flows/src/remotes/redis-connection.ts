/** One connection to Redis. Replies are bytes, commands time out, and errors are classified. */
import { isIP } from 'node:net';
import { createClient, RESP_TYPES } from '@redis/client';
import { addressOf, connectInTurn, securedUrl } from './connecting.ts';
import type { FlowContext, RemoteConfig } from './remote.ts';
import { RemoteError, toRemoteError } from './remote-error.ts';
import { withTimeout } from './waiting.ts';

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

/** Connects to the first server on which `prepare` succeeds, and returns the result of `prepare`. */
export function connectRedis<T>(
  remote: RemoteConfig,
  flow: FlowContext,
  prepare: (connection: RedisConnection) => Promise<T>,
): Promise<T> {
  const call = <Reply>(send: () => Promise<Reply>): Promise<Reply> =>
    withTimeout(flow.clock, send).catch(error => Promise.reject(redisError(error)));
  return connectInTurn(remote.urls, async url => {
    const socket = { ...addressOf(url, 6379), reconnectStrategy: false as const };
    const servername = isIP(socket.host) ? undefined : socket.host;
    const client = createClient({
      RESP: 2,
      socket:
        securedUrl(remote, url).protocol === 'rediss:'
          ? { ...socket, ...remote.tls, servername, tls: true }
          : socket,
      username: remote.username,
      password: remote.password,
      database: Number(url.pathname.slice(1)),
      disableClientInfo: true,
      commandOptions: { timeout: undefined },
    });
    // Pending commands reject with the same error.
    client.on('error', () => {});
    const connection: RedisConnection = {
      onError: listener => client.once('error', error => listener(redisError(error))),
      command: (...args) => call(() => client.sendCommand(args, asBytes)),
      subscribe: (pattern, listener) => call(() => client.pSubscribe(pattern, listener, true)),
      async close() {
        if (client.isOpen) client.destroy();
      },
    };
    try {
      await call(() => client.connect());
      const result = await prepare(connection);
      if (flow.onLost) connection.onError(flow.onLost);
      return result;
    } catch (error) {
      await connection.close();
      throw error;
    }
  });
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
