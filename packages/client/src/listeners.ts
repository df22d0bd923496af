/** The client's event listeners. */
import { uncaught } from './call.ts';
import type { ClientEvents } from './client.ts';

type Listener<E extends keyof ClientEvents> = (event: Required<ClientEvents>[E]) => void;

export class Listeners {
  readonly #all: Set<{ type: string; call(event: unknown): void }> = new Set();

  add<E extends keyof ClientEvents>(
    type: E,
    listener: Listener<E>,
    { signal, once }: { signal?: AbortSignal; once?: boolean } = {},
  ): () => void {
    const entry = {
      type,
      call: (event: unknown): void => {
        if (once) remove();
        listener(event as Required<ClientEvents>[E]);
      },
    };
    const remove = (): void => {
      this.#all.delete(entry);
      signal?.removeEventListener('abort', remove);
    };
    if (!signal?.aborted) this.#all.add(entry);
    signal?.addEventListener('abort', remove);
    return remove;
  }

  /** Calls the listeners. An exception in one does not stop the others. */
  emit<E extends keyof ClientEvents>(type: E, event: Required<ClientEvents>[E]): void {
    for (const entry of [...this.#all].filter(each => each.type === type)) {
      try {
        entry.call(event);
      } catch (error) {
        uncaught(error);
      }
    }
  }
}
