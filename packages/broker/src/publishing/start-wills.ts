/**
 * The wills that a start has published before the embedding program could subscribe. They are kept
 * until the first client connects, because that client's messages would be newer.
 */
import type { Message } from '../message/message.ts';

export class StartWills {
  /** Null while no wills are kept. */
  #messages: Message[] | null = null;

  get messages(): readonly Message[] {
    return this.#messages ?? [];
  }

  begin(): void {
    this.#messages = [];
  }

  add(message: Message): void {
    this.#messages?.push(message.kept());
  }

  end(): void {
    this.#messages = null;
  }
}
