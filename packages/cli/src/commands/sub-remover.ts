/** `sub --remove-retained`: removes retained messages, and reports those that the server keeps. */
import type { Client } from '@godwit/client';

/** Upper bound on the wait for the server's answer to a removal. */
const answerMsMax = 10_000;

export class RetainedRemover {
  readonly #client: Client;
  readonly #pending = new Set<Promise<unknown>>();
  #failure: unknown;

  constructor(client: Client) {
    this.#client = client;
  }

  remove(topic: string): void {
    // With QoS 1, a refusal has a reason code.
    const qos = this.#client.server?.maximumQoS === 0 ? 0 : 1;
    const sent = this.#client
      .publish(topic, '', { qos, retain: true, timeoutMs: answerMsMax })
      .catch(error => {
        this.#failure ??= error;
      })
      .finally(() => this.#pending.delete(sent));
    this.#pending.add(sent);
  }

  /** Resolves when every removal has been answered or has failed. */
  async finish(): Promise<void> {
    while (this.#pending.size > 0) await Promise.all(this.#pending);
  }

  /** @throws the first failure of a removal */
  check(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }
}
