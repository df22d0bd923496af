/** A replacement for Node's EventEmitter, which pages lack. */

// biome-ignore lint/suspicious/noExplicitAny: programs say what their listeners take
export type Listener = (...args: any[]) => void;
type EventName = string | symbol;

// biome-ignore lint/suspicious/noExplicitAny: programs read members that the types do not promise
type Any = any;

/** An argument with its required texts and numbers typed. Every other member may be anything. */
type Loose<T> = T extends object
  ? { [K in keyof T]-?: T[K] extends string | number | boolean ? T[K] : Any } & Record<string, Any>
  : T;

type LooseEach<Args extends unknown[]> = {
  [At in keyof Args]: 0 extends 1 & Args[At] ? Any : Loose<Args[At]>;
};

/** The listener of an event. Programs may also emit events of their own. */
type ListenerOf<Events, E> = E extends keyof Events
  ? Events[E] extends (...args: infer Args) => void
    ? (...args: [...LooseEach<Args>, ...Any[]]) => void
    : Listener
  : Listener;

interface Entry {
  readonly listener: Listener;
  readonly isOnce: boolean;
  /** Keeps a nested `emit` from calling a `once` listener a second time. */
  isSpent?: boolean;
}

/**
 * Works like EventEmitter, but never warns of many listeners; `setMaxListeners` does nothing. Each
 * method's first signature types a listener's arguments; the second takes any types that it declares.
 */
export class Emitter<Events = Record<string, Listener>> {
  /** Listeners by event. A list is replaced, never changed, so `emit` can iterate safely. */
  readonly #entries: Map<EventName, readonly Entry[]> = new Map();

  /**
   * Vue wraps only objects with the default tag in a Proxy, through which private fields cannot be
   * reached. This tag lets a program keep a client in `ref()` or `data()`. Prototypes keep the
   * default tag, because Jest does not mock the methods of an object with another tag.
   */
  get [Symbol.toStringTag](): string {
    return #entries in this ? 'Emitter' : 'Object';
  }

  on<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
  on(event: EventName, listener: Listener): this;
  on(event: EventName, listener: Listener): this {
    return this.#set(event, [...this.#of(event), { listener, isOnce: false }]);
  }

  once<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
  once(event: EventName, listener: Listener): this;
  once(event: EventName, listener: Listener): this {
    return this.#set(event, [...this.#of(event), { listener, isOnce: true }]);
  }

  off<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
  off(event: EventName, listener: Listener): this;
  off(event: EventName, listener: Listener): this {
    const entries = this.#of(event);
    const last = entries.findLastIndex(entry => entry.listener === listener);
    return last < 0
      ? this
      : this.#set(
          event,
          entries.filter((_, at) => at !== last),
        );
  }

  addListener<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
  addListener(event: EventName, listener: Listener): this;
  addListener(event: EventName, listener: Listener): this {
    return this.on(event, listener);
  }

  removeListener<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
  removeListener(event: EventName, listener: Listener): this;
  removeListener(event: EventName, listener: Listener): this {
    return this.off(event, listener);
  }

  removeAllListeners(event?: EventName): this {
    if (event === undefined) this.#entries.clear();
    else this.#entries.delete(event);
    return this;
  }

  prependListener<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
  prependListener(event: EventName, listener: Listener): this;
  prependListener(event: EventName, listener: Listener): this {
    return this.#set(event, [{ listener, isOnce: false }, ...this.#of(event)]);
  }

  prependOnceListener<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
  prependOnceListener(event: EventName, listener: Listener): this;
  prependOnceListener(event: EventName, listener: Listener): this {
    return this.#set(event, [{ listener, isOnce: true }, ...this.#of(event)]);
  }

  /** @returns whether the event has listeners */
  emit(event: EventName, ...args: unknown[]): boolean {
    const entries = this.#of(event);
    for (const entry of entries) {
      if (entry.isOnce) {
        if (entry.isSpent) continue;
        entry.isSpent = true;
        this.#set(
          event,
          this.#of(event).filter(other => other !== entry),
        );
      }
      entry.listener.apply(this, args);
    }
    return entries.length > 0;
  }

  eventNames(): EventName[] {
    return [...this.#entries.keys()];
  }

  listeners(event: EventName): Listener[] {
    return this.#of(event).map(({ listener }) => listener);
  }

  rawListeners(event: EventName): Listener[] {
    return this.listeners(event);
  }

  /** How many listeners the event has or, given `listener`, how often that one was added. */
  listenerCount(event: EventName, listener?: Listener): number {
    const entries = this.#of(event);
    return (listener ? entries.filter(entry => entry.listener === listener) : entries).length;
  }

  setMaxListeners(_count: number): this {
    return this;
  }

  /** Returns 0, which means unlimited. */
  getMaxListeners(): number {
    return 0;
  }

  #of(event: EventName): readonly Entry[] {
    return this.#entries.get(event) ?? [];
  }

  #set(event: EventName, entries: readonly Entry[]): this {
    if (entries.length > 0) this.#entries.set(event, entries);
    else this.#entries.delete(event);
    return this;
  }
}
