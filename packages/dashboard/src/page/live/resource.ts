/** Data loaded from the broker: the last answer and the last error. */

import { systemClock, type Timer } from '@godwit/runtime';
import { signal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';

export class Resource<T> {
  readonly #data = signal<T | undefined>(undefined);
  readonly #error = signal<string | undefined>(undefined);
  readonly #load: (signal: AbortSignal) => Promise<T>;
  readonly #everyMs: number;
  #timer: Timer | undefined;
  #request = new AbortController();

  constructor(load: (signal: AbortSignal) => Promise<T>, everyMs: number) {
    this.#load = load;
    this.#everyMs = everyMs;
  }

  /** Undefined until the first successful response. */
  get data(): T | undefined {
    return this.#data.value;
  }

  /** Why the last attempt failed. */
  get error(): string | undefined {
    return this.#error.value;
  }

  /** Fetches now, then polls while the page is visible. */
  readonly reload = async (): Promise<void> => {
    this.stop();
    this.#request = new AbortController();
    const { signal: aborted } = this.#request;
    try {
      if (!document.hidden || this.#data.peek() === undefined) {
        const data = await this.#load(aborted);
        if (aborted.aborted) return;
        this.#data.value = data;
      }
      this.#error.value = undefined;
    } catch (error) {
      if (aborted.aborted) return;
      this.#error.value = (error as Error).message;
    }
    if (this.#everyMs > 0) this.#timer = systemClock.after(this.#everyMs, () => void this.reload());
  };

  stop(): void {
    this.#timer?.cancel();
    this.#request.abort();
  }
}

/** @param key identifies the data; a new key starts a new resource */
export function useResource<T>(
  key: string,
  load: (signal: AbortSignal) => Promise<T>,
  everyMs = 0,
): Resource<T> {
  const resource = useMemo(() => new Resource(load, everyMs), [key]);
  useEffect(() => {
    void resource.reload();
    return () => resource.stop();
  }, [resource]);
  return resource;
}
