/**
 * Observers of client events. The broker's hooks are set only while there is an observer, so they
 * cost nothing otherwise.
 */
import type { Observer } from '@godwit/admin';
import type { Hooks } from '@godwit/broker';

export class Observers {
  readonly #hooks: Hooks;
  readonly #all: Set<Observer>;

  /** @param hooks the broker's hooks; existing observer hooks are replaced */
  constructor(hooks: Hooks) {
    this.#hooks = hooks;
    this.#all = new Set();
  }

  /** @returns a function that removes the observer */
  add(observer: Observer): () => void {
    this.#all.add(observer);
    this.#install();
    return () => {
      this.#all.delete(observer);
      this.#install();
    };
  }

  #install(): void {
    const all = this.#all;
    const isHeard = all.size > 0;
    const set: Observer = {
      onConnect: (client, sessionPresent) =>
        tell(all, one => one.onConnect?.(client, sessionPresent)),
      onDisconnect: (client, info) => tell(all, one => one.onDisconnect?.(client, { ...info })),
      onSubscribe: (client, filter, granted) =>
        tell(all, one => one.onSubscribe?.(client, filter, granted)),
      onUnsubscribe: (client, filter) => tell(all, one => one.onUnsubscribe?.(client, filter)),
    };
    const none: Observer = {
      onConnect: undefined,
      onDisconnect: undefined,
      onSubscribe: undefined,
      onUnsubscribe: undefined,
    };
    Object.assign(this.#hooks, isHeard ? set : none);
  }
}

/** Calls every observer, even if one fails. The broker reports a rejection of the result. */
function tell(observers: Iterable<Observer>, call: (observer: Observer) => unknown): unknown {
  return Promise.all(Array.from(observers, async observer => call(observer)));
}
