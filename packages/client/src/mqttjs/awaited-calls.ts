/**
 * The calls that a program waits for, with a promise or a callback. They fail while the client has
 * stopped reconnecting and has no session to resume, so that the program does not wait for ever.
 */
import { abortWith } from '../portable.ts';
export class AwaitedCalls {
  /** Why the client has stopped; undefined while calls may wait. */
  error: Error | undefined;
  readonly #failers: Set<(error: Error) => void> = new Set();

  /** Settles like `call`, unless the client stops first. @param cancel withdraws the call */
  watch<T>(call: Promise<T>, cancel?: AbortController): Promise<T> {
    return new Promise((resolve, reject) => {
      const fail = (error: Error): void => {
        reject(error);
        if (cancel) abortWith(cancel, error);
      };
      const forget = (): boolean => this.#failers.delete(fail);
      call.then(resolve, reject).then(forget, forget);
      if (this.error) fail(this.error);
      else this.#failers.add(fail);
    });
  }

  /** Fails the pending calls, and all later ones until `resume`. */
  stop(error: Error): void {
    this.error = error;
    for (const fail of this.#failers) fail(error);
    this.#failers.clear();
  }

  resume(): void {
    this.error = undefined;
  }
}
