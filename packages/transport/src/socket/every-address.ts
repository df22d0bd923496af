/** Listens on every address of a host name. Node binds only the first. */
import dns from 'node:dns/promises';
import { isIP } from 'node:net';
import { callGuarded, warnOnce } from '@godwit/runtime';
import type { Listener } from '../stream/byte-stream.ts';

interface Place {
  readonly host?: string | undefined;
  readonly port: number;
  readonly fd?: number | undefined;
  readonly reusePort?: boolean;
  /** Told about each further address that exists on this machine but cannot be bound. */
  readonly onAcceptError?: ((error: Error) => void) | undefined;
}

/** Listeners on the second and later addresses of names, by `address port`. */
const secondaries = new Map<string, Listener>();

/**
 * Calls `listen` for each address of `host` that this machine has, all with the same port. A later
 * listener that names one of the further addresses itself takes that address over.
 *
 * @returns a listener that shows the first address and closes all
 * @throws Error with the system's `code` if the first usable address cannot be bound
 */
export async function listenOnEveryAddress(
  { host, port, fd, reusePort, onAcceptError }: Place,
  listen: (host: string | undefined, port: number) => Promise<Listener>,
): Promise<Listener> {
  if (fd !== undefined || !host || isIP(host) !== 0) {
    if (!reusePort) await closeSecondary(`${host} ${port}`);
    return await listen(host, port);
  }
  const found = await dns.lookup(host, { all: true });
  const bound = new Map<string, Listener>();
  let first: Listener | undefined;
  let failure: unknown;
  for (const address of new Set(found.map(entry => entry.address))) {
    try {
      const listener = await listen(address, first?.port ?? port);
      const key = `${address} ${listener.port}`;
      if (first !== undefined) secondaries.set(key, listener);
      first ??= listener;
      bound.set(key, listener);
    } catch (error) {
      failure ??= error;
      if (isUnusable(error)) continue;
      if (first === undefined) throw error;
      callGuarded(
        () => onAcceptError?.(error as Error),
        thrown => warnOnce(bound, 'onAcceptError', thrown),
      );
    }
  }
  if (first === undefined) throw failure;
  const close = async ([key, listener]: [string, Listener]): Promise<void> => {
    if (secondaries.get(key) === listener) secondaries.delete(key);
    await listener.close();
  };
  return { ...first, close: async () => void (await Promise.all([...bound].map(close))) };
}

async function closeSecondary(key: string): Promise<void> {
  const listener = secondaries.get(key);
  secondaries.delete(key);
  await listener?.close();
}

/** The address is another machine's, needs IPv6 where that is off, or is link-local. */
function isUnusable(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'EADDRNOTAVAIL' || code === 'EAFNOSUPPORT' || code === 'EINVAL';
}
