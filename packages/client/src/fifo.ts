/** A queue of two stacks. Unlike a `Line`, it takes any item, but removes only at its front. */

export class Fifo<T> {
  /** The older items, in reverse order. */
  #first: T[] = [];
  #last: T[] = [];

  get size(): number {
    return this.#first.length + this.#last.length;
  }

  push(item: T): void {
    this.#last.push(item);
  }

  /** Returns the first item without removing it. */
  peek(): T | undefined {
    if (this.#first.length === 0 && this.#last.length > 0) {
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
    this.#first = this.#first.concat([...items].reverse());
  }

  /** Removes and returns all items. */
  drain(): T[] {
    return this.#first.splice(0).reverse().concat(this.#last.splice(0));
  }
}
