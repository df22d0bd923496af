/** A queue of unique items that can remove any item in constant time. */

export class Line<T> {
  #items: Set<T> = new Set();
  /**
   * An iterator that remembers its position past removed items. Only `peek` creates it, because an
   * idle iterator keeps removed items from being garbage collected.
   */
  #cursor: Iterator<T> | undefined;
  #first: T | undefined;

  get size(): number {
    return this.#items.size;
  }

  push(item: T): void {
    this.#items.add(item);
  }

  /** Returns the first item without removing it. */
  peek(): T | undefined {
    if (this.#items.size === 0) return undefined;
    while (!this.#items.has(this.#first!)) {
      this.#cursor ??= this.#items.values();
      const { done, value } = this.#cursor.next();
      if (done) this.#cursor = undefined;
      else this.#first = value;
    }
    return this.#first;
  }

  /** @returns false if the item was not in the line */
  delete(item: T): boolean {
    // The item may be pushed again, at the end.
    if (item === this.#first) this.#first = undefined;
    const wasThere = this.#items.delete(item);
    if (this.#items.size === 0) this.#cursor = undefined;
    return wasThere;
  }

  /** Puts items at the front in their order, moving those that are already in the line. */
  unshift(items: readonly T[]): void {
    this.#items = new Set([...items, ...this.#items]);
    this.#cursor = undefined;
    this.#first = undefined;
  }

  all(): T[] {
    return [...this.#items];
  }
}
