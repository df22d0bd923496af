/** Runs asynchronous calls one at a time, in the order in which they were made. */

function ignore(): void {}

export class Serializer {
  #last: Promise<unknown> = Promise.resolve();

  /** Calls `call` when all earlier calls have ended, whether they failed or not. */
  run<T>(call: () => Promise<T>): Promise<T> {
    const result = this.#last.then(call);
    // The result may be large, so it must not stay in memory until the next call.
    this.#last = result.then(ignore, ignore);
    return result;
  }

  /** Resolves when all calls made so far have ended. Never rejects. */
  async idle(): Promise<void> {
    await this.#last;
  }
}
