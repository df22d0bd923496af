/** The client's event listeners. */

import { uncaught } from './call.ts';
import type { ClientEvents } from './client.ts';
import { listen } from './listen.ts';

type Listener<E extends keyof ClientEvents> = (event: Required<ClientEvents>[E]) => void;

export class Listeners {
  readonly #all: Set<(type: string, event: unknown) => void> = new Set();

  on<E extends keyof ClientEvents>(
    type: E,
    listener: Listener<E>,
    { signal, once }: { signal?: AbortSignal; once?: boolean } = {},
  ): () => void {
    const entry = (emitted: string, event: unknown): void => {
      if (emitted !== type) return;
      if (once) remove();
      listener(event as Required<ClientEvents>[E]);
    };
    const remove = (): void => {
      this.#all.delete(entry);
      stopListening();
    };
    const stopListening = listen(signal, 'abort', remove);
    if (!signal?.aborted) this.#all.add(entry);
    return remove;
  }

  /** Calls the listeners. An exception in one does not stop the others. */
  emit<E extends keyof ClientEvents>(type: E, event: Required<ClientEvents>[E]): void {
    for (const entry of [...this.#all]) {
      try {
        entry(type, event);
      } catch (error) {
        uncaught(error);
      }
    }
  }
}
