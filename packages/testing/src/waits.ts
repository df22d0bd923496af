/**
 * Waits for events of the program under test. A wait times out in real time, with an error that
 * shows what happened instead.
 */
import { AssertionError } from 'node:assert';
import { afterRealTime } from '@godwit/runtime';

interface Wait {
  /** Checks the condition and returns true if the wait is over. */
  readonly look: () => boolean;
  readonly fail: (why: string) => void;
}

export class Waits {
  readonly #patienceMs: number;
  readonly #describe: () => string;
  readonly #waits: Set<Wait>;
  #ended: string | null;

  /**
   * @param patienceMs real milliseconds
   * @param describe what has happened so far, for errors
   */
  constructor(patienceMs: number, describe: () => string) {
    this.#patienceMs = patienceMs;
    this.#describe = describe;
    this.#waits = new Set();
    this.#ended = null;
  }

  /**
   * Resolves with the first defined result of `find`.
   *
   * @param what describes the awaited event, such as 'a message on home/#'
   * @throws AssertionError on timeout, or if the event can no longer happen
   */
  until<T>(what: string, find: () => T | undefined): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    // Capture the test's call site now; it is no longer on the stack when the wait fails.
    const place = { stack: '' };
    Error.captureStackTrace(place, this.until);
    const wait: Wait = {
      look() {
        const found = find();
        if (found === undefined) return false;
        timer.cancel();
        resolve(found);
        return true;
      },
      fail: why => {
        timer.cancel();
        this.#waits.delete(wait);
        const error = this.failure(`${what} did not come: ${why}`);
        error.stack = `${error.name}: ${error.message}\n${place.stack.replace(/^.*\n/, '')}`;
        reject(error);
      },
    };
    const timer = afterRealTime(this.#patienceMs, () => {
      wait.fail(`waited ${this.#patienceMs} ms of real time`);
    });
    this.#waits.add(wait);
    if (wait.look()) this.#waits.delete(wait);
    else if (this.#ended !== null) wait.fail(this.#ended);
    return promise;
  }

  /** Checks all waits again after an event. */
  check(): void {
    for (const wait of this.#waits) if (wait.look()) this.#waits.delete(wait);
  }

  /** Fails all current and future waits. */
  end(why: string): void {
    this.#ended = why;
    for (const wait of this.#waits) wait.fail(why);
  }

  failure(message: string): AssertionError {
    return new AssertionError({
      message: `${message}\n${this.#describe()}`,
      stackStartFn: this.failure,
    });
  }
}
