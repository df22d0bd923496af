/** The client's event listeners. */

import { uncaught } from './call.ts';
import type { ClientEvents } from './client.ts';
import { listen } from './listen.ts';

type Listener<E extends keyof ClientEvents> = (event: Required<ClientEvents>[E]) => void;

export class Listeners {
  readonly #all: Map<(event: unknown) => void, keyof ClientEvents> = new Map();

  on<E extends keyof ClientEvents>(
    type: E,
    listener: Listener<E>,
    { signal, once }: { signal?: AbortSignal; once?: boolean } = {},
  ): () => void {
    const entry = (event: unknown): void => {
      if (once) remove();
      listener(event as Required<ClientEvents>[E]);
    };
    const remove = (): void => {
      this.#all.delete(entry);
      stopListening();
    };
    const stopListening = listen(signal, 'abort', remove);
    if (!signal?.aborted) this.#all.set(entry, type);
    return remove;
  }

  hasListener(type: keyof ClientEvents): boolean {
    return [...this.#all.values()].includes(type);
  }

  /** Calls the listeners. An exception in one does not stop the others. */
  emit<E extends keyof ClientEvents>(type: E, event: Required<ClientEvents>[E]): void {
    for (const [entry, wanted] of [...this.#all]) {
      try {
        if (wanted === type) entry(event);
      } catch (error) {
        uncaught(error);
      }
    }
  }
}
