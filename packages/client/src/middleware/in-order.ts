/** Runs work on messages concurrently, but passes on the results in the original order. */
import { withResolvers } from '../portable.ts';

export class InOrder {
  /** Bytes being processed, as reported by the callers. */
  bytes: number;
  #tail: Promise<void> | undefined;

  constructor() {
    this.bytes = 0;
    this.#tail = undefined;
  }

  /** Whether no work is pending, so that a message that needs none may skip the queue. */
  get isIdle(): boolean {
    return this.#tail === undefined;
  }

  /** Calls `then` when `work` is done and every earlier `then` has run. */
  async run<T, R>(bytes: number, work: T | Promise<T>, then: (done: T) => R): Promise<Awaited<R>> {
    const before = this.#tail;
    const turn = withResolvers<void>();
    this.#tail = turn.promise;
    this.bytes += bytes;
    let result: R;
    // A rejection is handled later, in order.
    const settled = Promise.resolve(work);
    settled.catch(() => {});
    try {
      await before;
      result = then(await settled);
    } finally {
      this.bytes -= bytes;
      if (this.#tail === turn.promise) this.#tail = undefined;
      turn.resolve();
    }
    return await result;
  }
}
