/** Runs asynchronous calls one at a time, in the order in which they were made. */

export class Serializer {
  #last: Promise<unknown> = Promise.resolve();

  /** Calls `call` when all earlier calls have ended, whether they failed or not. */
  run<T>(call: () => Promise<T>): Promise<T> {
    const result = this.#last.then(call);
    this.#last = result.catch(() => {});
    return result;
  }

  /** Resolves when all calls made so far have ended. Never rejects. */
  async idle(): Promise<void> {
    await this.#last;
  }
}
