/**
 * A tree of filter levels, sized for one client. It is smaller in a browser bundle than the
 * protocol's `FilterTree`, which is made for a server's millions of filters.
 */

class Level<T> {
  readonly children: Map<string, Level<T>> = new Map();
  readonly values: Set<T> = new Set();
}

export class RouteTree<T> {
  readonly #root: Level<T> = new Level();

  /** @param filter a valid filter without `$share/…/` */
  add(filter: string, value: T): void {
    this.#path(filter).at(-1)!.values.add(value);
  }

  delete(filter: string, value: T): void {
    const path = this.#path(filter);
    path.at(-1)!.values.delete(value);
    for (const name of filter.split('/').reverse()) {
      const { children, values } = path.pop()!;
      if (children.size + values.size > 0) return;
      path.at(-1)!.children.delete(name);
    }
  }

  /** The values of all filters that match a valid topic name; a filter matches itself as well. */
  match(topic: string): T[] {
    const found: T[] = [];
    let reached = [this.#root];
    for (const [depth, name] of topic.split('/').entries()) {
      // [MQTT-4.7.2-1] A leading wildcard does not match a leading '$'.
      const isOpen = depth > 0 || !name.startsWith('$');
      reached = reached.flatMap(({ children }) => {
        if (isOpen) found.push(...(children.get('#')?.values ?? []));
        return [children.get(name) ?? [], (isOpen && children.get('+')) || []].flat();
      });
    }
    for (const { children, values } of reached) {
      // '#' also matches its parent level.
      found.push(...values, ...(children.get('#')?.values ?? []));
    }
    return found;
  }

  /** The levels from the root to the end of a filter; missing ones are made. */
  #path(filter: string): Level<T>[] {
    let level = this.#root;
    const path = [level];
    for (const name of filter.split('/')) {
      const child: Level<T> = level.children.get(name) ?? new Level();
      level.children.set(name, child);
      path.push(child);
      level = child;
    }
    return path;
  }
}
