/** A queue of unique items that can remove any item in constant time. */

export class Line<T> extends Set<T> {
  /**
   * An iterator that remembers its position past removed items. Only `peek` creates it, because an
   * idle iterator keeps removed items from being garbage collected.
   */
  #cursor: Iterator<T> | undefined;
  #first: T | undefined;

  /** Returns the first item without removing it. */
  peek(): T | undefined {
    if (this.size > 0) {
      this.#cursor ??= this.values();
      this.#first ??= this.#cursor.next().value;
    }
    return this.#first;
  }

  override delete(item: T): boolean {
    if (item === this.#first) this.#first = undefined;
    const wasThere = super.delete(item);
    if (this.size === 0) this.#cursor = undefined;
    return wasThere;
  }

  /** Puts items at the front in their order, moving those that are already in the line. */
  unshift(items: readonly T[]): void {
    const others = [...this].filter(item => this.delete(item));
    for (const item of [...items, ...others]) this.add(item);
  }
}
