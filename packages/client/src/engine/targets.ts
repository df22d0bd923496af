/**
 * Picks the next URL: the given ones in rotation, or a server's redirect. A redirect never leads
 * from an encrypted connection to an unencrypted one.
 */
import * as limits from '../limits.ts';
import { parseUrl } from '../portable.ts';

export class Targets {
  /** The URLs, rotated so that the current one is first. */
  readonly #urls: URL[];
  /** The target of a temporary redirect. */
  #redirect: URL | undefined;
  /** Redirects followed since the last reset. */
  #redirects = 0;
  #tried = 0;

  /** @param urls at least one; the array is rotated in place */
  constructor(urls: URL[]) {
    this.#urls = urls;
  }

  get current(): URL {
    return this.#redirect ?? this.#urls[0];
  }

  /** Moves to the next URL. @returns false if all have been tried since the last reset */
  advance(): boolean {
    this.#redirect = undefined;
    this.#urls.push(this.#urls.shift()!);
    this.#tried += 1;
    return this.#tried < this.#urls.length;
  }

  /**
   * Follows a redirect. Returns false if it is invalid, less secure, or one too many.
   * @param isMoved whether the new address replaces the old one permanently
   */
  follow(reference: string, isMoved: boolean): boolean {
    const url = referredTo(reference, this.current);
    if (!url || this.#redirects >= limits.serverReferencesMax) return false;
    this.#redirects += 1;
    this.#redirect = url;
    if (isMoved) this.#urls[0] = url;
    return true;
  }

  /** Resets the counters, after a delay or a stable connection. */
  reset(): void {
    this.#redirects = 0;
    this.#tried = 0;
  }
}

/** The first acceptable address in a space-separated list of URLs or `host:port`. */
function referredTo(reference: string, from: URL): URL | undefined {
  for (const address of reference.split(' ')) {
    const isUrl = address.includes('://');
    const url = parseUrl(
      isUrl ? address : `${from.protocol}//${address}${from.pathname}${from.search}`,
    );
    // A redirect may change the scheme only to an encrypted one.
    if (
      url?.hostname &&
      (url.protocol === from.protocol || /^(mqtts|wss|tls|ssl|https):$/.test(url.protocol))
    ) {
      return Object.assign(url, { username: from.username, password: from.password });
    }
  }
  return undefined;
}
