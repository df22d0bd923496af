/**
 * Keys that an issuer serves (JWKS): asked for when a token needs them. Where the issuer cannot be
 * asked, those that it served last are good for another while: it being away keeps nobody out.
 */
import type { Clock } from '@godwit/runtime';
import {
  createLocalJWKSet,
  createRemoteJWKSet,
  customFetch,
  errors,
  type JWTVerifyGetKey,
} from 'jose';
import { boundedFetch } from '../http/bounded-fetch.ts';

type Key = Awaited<ReturnType<JWTVerifyGetKey>>;

const bytesMax = 1024 * 1024;
/** Keys are asked for again after this, and when a token names one that is not there. */
const ageMs = 600_000;
const cooldownMs = 30_000;
/** How old keys may be that could not be asked for again. */
const lastMs = 24 * 3_600_000;

export class ServedKeys {
  /** What tokens are checked with. */
  readonly get: JWTVerifyGetKey;
  readonly #url: URL;
  readonly #ca: string | undefined;
  readonly #timeoutMs: number;
  readonly #clock: Clock;
  /** The last good answer; null before there was one. */
  #last: { readonly text: string; readonly atMs: number } | null;
  /** Why the issuer could not be asked the last time; null: it could. */
  #fault: Error | null;
  #keys: JWTVerifyGetKey;

  constructor(url: string, timeoutMs: number, clock: Clock, ca?: string) {
    this.#ca = ca;
    this.#url = new URL(url);
    this.#timeoutMs = timeoutMs;
    this.#clock = clock;
    this.#last = null;
    this.#fault = null;
    this.#keys = this.#remote();
    this.get = (header, token) => this.#find(header, token);
  }

  /** The next token has them asked for again. */
  refresh(): void {
    this.#keys = this.#remote();
  }

  /** @throws Error when nobody knows whether there is such a key */
  async #find(...asked: Parameters<JWTVerifyGetKey>): Promise<Key> {
    try {
      return await this.#keys(...asked);
    } catch (error) {
      const mayBeNew = error instanceof errors.JWKSNoMatchingKey && this.#fault !== null;
      throw mayBeNew ? this.#fault : error;
    }
  }

  #remote(): JWTVerifyGetKey {
    return createRemoteJWKSet(this.#url, {
      timeoutDuration: this.#timeoutMs,
      cooldownDuration: cooldownMs,
      cacheMaxAge: ageMs,
      [customFetch]: async (url, { headers }) => new Response(await this.#ask(url, headers)),
    });
  }

  async #ask(url: string, headers: Headers): Promise<string> {
    const nowMs = this.#clock.monotonicMs();
    try {
      const bounds = { timeoutMs: this.#timeoutMs, bytesMax, clock: this.#clock };
      const request = { headers: Object.fromEntries(headers), ca: this.#ca };
      const { status, text } = await boundedFetch(url, request, bounds);
      if (status !== 200) throw new Error(`the keys are answered with HTTP ${status}`);
      createLocalJWKSet(JSON.parse(text));
      this.#last = { text, atMs: nowMs };
      this.#fault = null;
      return text;
    } catch (error) {
      if (this.#last === null || nowMs - this.#last.atMs >= lastMs) throw error;
      this.#fault = error instanceof Error ? error : new Error(String(error));
      return this.#last.text;
    }
  }
}
