/**
 * A queue that can remove any item in constant time. Its items hold the links, so an item is in one line
 * at most. A `Set` would do, but V8 keeps each of its outgrown tables alive until a full collection.
 */

export interface Linked<T extends Linked<T>> {
  /** The line that holds the item now. */
  line: Line<T> | undefined;
  previous: T | undefined;
  next: T | undefined;
}

export class Line<T extends Linked<T>> {
  size = 0;
  #first: T | undefined;
  #last: T | undefined;

  /** Returns the first item without removing it. */
  peek(): T | undefined {
    return this.#first;
  }

  /** Moves an item from its line, if it has one, to the end of this line. */
  add(item: T): void {
    item.line?.delete(item);
    this.#link(item, this.#last, undefined);
  }

  /** Moves items to the front, in their order. */
  unshift(items: readonly T[]): void {
    for (const item of [...items].reverse()) {
      item.line?.delete(item);
      this.#link(item, undefined, this.#first);
    }
  }

  /** @param item is in this line */
  delete(item: T): void {
    this.#join(item.previous, item.next);
    item.line = item.previous = item.next = undefined;
    this.size -= 1;
  }

  /** Yields the items that were in the line at the start, and still are at their turn. */
  *[Symbol.iterator](): Generator<T, void, undefined> {
    const items: T[] = [];
    for (let item = this.#first; item; item = item.next) items.push(item);
    for (const item of items) if (item.line === this) yield item;
  }

  #link(item: T, previous: T | undefined, next: T | undefined): void {
    this.#join(previous, item);
    this.#join(item, next);
    item.line = this;
    this.size += 1;
  }

  #join(previous: T | undefined, next: T | undefined): void {
    if (previous) previous.next = next;
    else this.#first = next;
    if (next) next.previous = previous;
    else this.#last = previous;
  }
}
