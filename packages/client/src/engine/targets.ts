/**
 * Where to connect next: the URLs that were given, in turn, and those that a server refers to. It
 * never leads from an encrypted connection to one that is not.
 */
import * as limits from '../limits.ts';
import { parseUrl } from '../portable.ts';

export class Targets {
  /** The one in turn first. */
  readonly #urls: URL[];
  /** Where a server sent us for the time being. */
  #detour: URL | undefined;
  /** References followed, and URLs given up, since the last rest. */
  #hops = 0;
  #tried = 0;

  /** @param urls at least one */
  constructor(urls: readonly URL[]) {
    this.#urls = [...urls];
  }

  get current(): URL {
    return this.#detour ?? this.#urls[0];
  }

  /** Gives the current one up. @returns false when each has been tried since the last rest */
  advance(): boolean {
    this.#detour = undefined;
    this.#urls.push(this.#urls.shift()!);
    this.#tried += 1;
    return this.#tried < this.#urls.length;
  }

  /**
   * Goes where the server refers to, or returns false: it is no address, less secure, or too far.
   * @param isMoved for good: the new address replaces the old one
   */
  follow(reference: string, isMoved: boolean): boolean {
    const url = referredTo(reference, this.current);
    if (url === undefined || this.#hops >= limits.serverReferencesMax) return false;
    this.#hops += 1;
    this.#detour = url;
    if (isMoved) this.#urls[0] = url;
    return true;
  }

  /** A pause, or a connection that stood: all may be tried anew. */
  rest(): void {
    this.#hops = 0;
    this.#tried = 0;
  }
}

/** The first acceptable one of the addresses, `host:port` or URLs, with spaces between. */
function referredTo(reference: string, from: URL): URL | undefined {
  const { protocol, username, password, pathname, search } = from;
  for (const address of reference.split(' ')) {
    const isUrl = address.includes('://');
    const url = parseUrl(isUrl ? address : `${protocol}//${address}${pathname}${search}`);
    // under other schemes anybody may read along
    const isSafe = (to: string): boolean =>
      to === protocol || /^(mqtts|wss|tls|ssl|https):$/.test(to);
    if (url?.hostname && isSafe(url.protocol)) return Object.assign(url, { username, password });
  }
  return undefined;
}
