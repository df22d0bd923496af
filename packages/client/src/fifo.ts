/** A queue that takes constant time at both ends: two stacks. */

export class Fifo<T> {
  /** The older items, in reverse order. */
  #first: T[] = [];
  #last: T[] = [];

  push(item: T): void {
    this.#last.push(item);
  }

  /** Returns the first item without removing it. */
  peek(): T | undefined {
    if (this.#first.length === 0) {
      this.#first = this.#last.reverse();
      this.#last = [];
    }
    return this.#first.at(-1);
  }

  shift(): T | undefined {
    this.peek();
    return this.#first.pop();
  }

  /** Puts items before all others, in their order. */
  unshift(items: readonly T[]): void {
    this.#first = this.#first.concat(items.toReversed());
  }

  all(): T[] {
    return this.#first.toReversed().concat(this.#last);
  }

  /** Keeps only the items for which `stays` returns true. */
  keep(stays: (item: T) => boolean): void {
    this.#last = this.all().filter(stays);
    this.#first = [];
  }
}
