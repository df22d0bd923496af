/** Data loaded from the broker: the last answer and the last error. */

import { systemClock, type Timer } from '@godwit/runtime';
import { signal } from '@preact/signals';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { updates } from './updates.ts';

/** The resources on the page that poll. */
const polling = new Set<Resource<unknown>>();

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
    this.pollLater();
  };

  /** Fetches after the usual pause. */
  pollLater(): void {
    this.#timer?.cancel();
    if (this.#everyMs > 0) this.#timer = systemClock.after(this.#everyMs, () => void this.reload());
  }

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
    if (everyMs > 0) polling.add(resource);
    return () => {
      polling.delete(resource);
      resource.stop();
    };
  }, [resource]);
  // Data that is not polled may be the base of a form, and must not change below the user's edits.
  useChange(updates.returns.value, () => everyMs > 0 && resource.reload());
  return resource;
}

/** Runs a change that removes the subject of the page. A poll during it would show an error. */
export async function withoutPolls<T>(change: () => Promise<T>): Promise<T> {
  for (const resource of polling) resource.stop();
  try {
    return await change();
  } finally {
    for (const resource of polling) resource.pollLater();
  }
}

/** Calls `react` when `count` changes, but not when the component is first shown. */
export function useChange(count: number, react: () => unknown): void {
  const known = useRef(count);
  useEffect(() => {
    if (known.current !== count) react();
    known.current = count;
  }, [count]);
}
