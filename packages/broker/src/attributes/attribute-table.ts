/**
 * Client attributes by session, with an index from value to sessions for chosen paths. A client
 * without attributes takes no memory here.
 */
import type { Attributes } from './attributes.ts';

/** Sessions by value. */
type Index<Session> = Map<string, Set<Session>>;

export class AttributeTable<Session> {
  readonly #bySession: Map<Session, Attributes>;
  readonly #indexes: ReadonlyMap<string, Index<Session>>;

  /** @param indexed the attribute paths to index */
  constructor(indexed: readonly string[]) {
    this.#bySession = new Map();
    this.#indexes = new Map(indexed.map(path => [path, new Map()]));
  }

  of(session: Session): Attributes | undefined {
    return this.#bySession.get(session);
  }

  /** Replaces a session's attributes. `undefined` removes them. */
  set(session: Session, attributes: Attributes | undefined): void {
    const before = this.#bySession.get(session);
    if (before === attributes) return;
    for (const [path, index] of this.#indexes) {
      const [old, now] = [before?.get(path), attributes?.get(path)];
      if (old === now) continue;
      if (old !== undefined) remove(index, old, session);
      if (now !== undefined) add(index, now, session);
    }
    if (attributes === undefined || attributes.size === 0) this.#bySession.delete(session);
    else this.#bySession.set(session, attributes);
  }

  /** The smallest set known to the indexes that contains every session with these values. */
  candidates(wanted: Readonly<Record<string, string>>): Iterable<Session> {
    let fewest: ReadonlySet<Session> | null = null;
    for (const [path, value] of Object.entries(wanted)) {
      const index = this.#indexes.get(path);
      if (index === undefined) continue;
      const found = index.get(value) ?? new Set();
      if (fewest === null || found.size < fewest.size) fewest = found;
    }
    return fewest ?? this.#bySession.keys();
  }
}

function add<Session>(index: Index<Session>, value: string, session: Session): void {
  const found = index.get(value);
  if (found === undefined) index.set(value, new Set([session]));
  else found.add(session);
}

function remove<Session>(index: Index<Session>, value: string, session: Session): void {
  const found = index.get(value);
  found?.delete(session);
  if (found?.size === 0) index.delete(value);
}
