/** Caches the verdicts of a service or a database. Its keys are digests, so no password stays in memory. */
import { createHmac } from 'node:crypto';
import { type Clock, type Random, systemClock, systemRandom } from '@godwit/runtime';
import { BoundedMap } from '@godwit/runtime/internal';
import type { Verdict } from './authenticator.ts';

export interface CacheOptions {
  /** Seconds that `allow` is remembered; 0, not at all, by default. */
  readonly cacheSeconds?: number | undefined;
  /** Seconds that `deny` and `ignore` are remembered; 0 by default. */
  readonly cacheDeniedSeconds?: number | undefined;
  /** Upper bound on cached answers; the oldest is evicted first. Default: 10,000. */
  readonly cacheEntriesMax?: number | undefined;
  readonly clock?: Clock | undefined;
  readonly random?: Random | undefined;
}

interface Entry {
  readonly verdict: Verdict;
  readonly untilMs: number;
  /** The name that the source has returned, if it has. */
  readonly username: string | undefined;
  /** The number of calls of `forget` before the verdict was asked for. */
  readonly generation: number;
}

/** Upper bound on the users that are forgotten one by one. At the limit, the whole cache is cleared. */
const forgottenMax = 10_000;

export class VerdictCache {
  readonly #options: CacheOptions;
  readonly #secret: Uint8Array;
  #entries: BoundedMap<string, Entry>;
  #generation = 0;
  /** For each forgotten user, the first generation whose verdicts are valid. */
  readonly #forgotten = new Map<string, number>();

  constructor(options: CacheOptions) {
    this.#options = options;
    this.#entries = this.#newEntries();
    this.#secret = (options.random ?? systemRandom).bytes(32);
  }

  /** The cached verdict, or else that of `ask`. @param login everything that the verdict depends on */
  async get(login: string, ask: () => Promise<Verdict>, loginName = ''): Promise<Verdict> {
    const { cacheSeconds = 0, cacheDeniedSeconds = 0, clock = systemClock } = this.#options;
    if (cacheSeconds === 0 && cacheDeniedSeconds === 0) return ask();
    const key = createHmac('sha256', this.#secret).update(login).digest('base64');
    const entries = this.#entries;
    const known = entries.get(key);
    const isValid =
      known && known.generation >= (this.#forgotten.get(known.username ?? loginName) ?? 0);
    if (isValid && known.untilMs > clock.monotonicMs()) return known.verdict;
    const generation = this.#generation;
    const verdict = await ask();
    const seconds = verdict.verdict === 'allow' ? cacheSeconds : cacheDeniedSeconds;
    if (seconds === 0) return verdict;
    const username = verdict.verdict === 'allow' ? verdict.username : undefined;
    entries.set(key, {
      verdict,
      username,
      generation,
      untilMs: clock.monotonicMs() + seconds * 1000,
    });
    return verdict;
  }

  /** Forgets the verdicts about one user, including those that are still being asked for. */
  forget(username: string): void {
    this.#generation += 1;
    this.#forgotten.set(username, this.#generation);
    if (this.#forgotten.size > forgottenMax) this.clear();
  }

  /** Forgets all verdicts, including those that are still being asked for. */
  clear(): void {
    this.#entries = this.#newEntries();
    this.#forgotten.clear();
  }

  #newEntries(): BoundedMap<string, Entry> {
    return new BoundedMap(this.#options.cacheEntriesMax ?? 10_000);
  }
}
