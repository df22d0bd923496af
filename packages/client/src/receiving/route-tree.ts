/**
 * A tree of filter levels, sized for one client. It is smaller in a browser bundle than the
 * protocol's `FilterTree`, which is made for a server's millions of filters.
 */

/** One level of a filter. It maps names to the levels below. */
class Level<T> extends Map<string, Level<T>> {
  /** The values of the filters that end here. */
  readonly routes: Set<T> = new Set();
}

export class RouteTree<T> {
  readonly #root: Level<T> = new Level();

  /** @param filter a valid filter without `$share/…/` */
  add(filter: string, value: T): void {
    this.#path(filter).pop()!.routes.add(value);
  }

  delete(filter: string, value: T): void {
    const path = this.#path(filter);
    let level = path.pop()!;
    level.routes.delete(value);
    for (const name of filter.split('/').reverse()) {
      if (level.size + level.routes.size > 0) return;
      level = path.pop() ?? this.#root;
      level.delete(name);
    }
  }

  /** The values of all filters that match a valid topic name; a filter matches itself as well. */
  match(topic: string): T[] {
    const found: T[] = [];
    let reached = [this.#root];
    for (let start = 0; start <= topic.length && reached.length > 0;) {
      const slash = topic.indexOf('/', start);
      const name = topic.slice(start, slash < 0 ? undefined : slash);
      start += name.length + 1;
      const next: Level<T>[] = [];
      for (const level of reached) {
        const exact = level.get(name);
        if (exact) next.push(exact);
        // [MQTT-4.7.2-1] A leading wildcard does not match a leading '$'.
        if (level === this.#root && name[0] === '$') continue;
        take(level.get('#'), found);
        const any = level.get('+');
        if (any) next.push(any);
      }
      reached = next;
    }
    // '#' also matches its parent level.
    for (const level of reached) {
      take(level, found);
      take(level.get('#'), found);
    }
    return found;
  }

  /** The levels of a filter, below the root. Missing levels are created. */
  #path(filter: string): Level<T>[] {
    let level = this.#root;
    return filter.split('/').map(name => {
      if (!level.has(name)) level.set(name, new Level());
      level = level.get(name)!;
      return level;
    });
  }
}

function take<T>(level: Level<T> | undefined, found: T[]): void {
  if (level) for (const route of level.routes) found.push(route);
}
