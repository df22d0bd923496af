/**
 * Stand-ins for the built-ins that Node 20.16 or 22 lacks. The archive `@godwit/broker` imports them,
 * and changes no global. Each one is the real built-in where that exists.
 */
import crypto from 'node:crypto';
import stream from 'node:stream';
import tls from 'node:tls';

function tooOld(part: string, version: string): Error {
  return new Error(`${part} needs Node ${version} or later, and this is ${process.version}.`);
}

export const withResolvers: () => object =
  Promise.withResolvers?.bind(Promise) ??
  (() => {
    const resolvers = {};
    const promise = new Promise((resolve, reject) => Object.assign(resolvers, { resolve, reject }));
    return { promise, ...resolvers };
  });

export const groupBy: typeof Map.groupBy =
  Map.groupBy ??
  ((items, keyOf) => {
    const groups = new Map();
    for (const [at, item] of [...items].entries()) {
      const key = keyOf(item, at);
      if (groups.has(key)) groups.get(key).push(item);
      else groups.set(key, [item]);
    }
    return groups;
  });

export const argon2: typeof crypto.argon2 =
  crypto.argon2 ??
  (() => {
    throw tooOld('An argon2id hash', '24.7');
  });

export const getCACertificates: () => readonly string[] =
  tls.getCACertificates ?? (() => tls.rootCertificates);

export const duplexPair: () => stream.Duplex[] =
  stream.duplexPair ??
  (() => {
    /** The callback of the write that waits until this end reads. */
    const waiting: (() => void)[][] = [[], []];
    const ends: stream.Duplex[] = [0, 1].map(
      own =>
        new stream.Duplex({
          read: () => waiting[own].pop()?.(),
          write(chunk, _encoding, done) {
            if (chunk.length === 0) return done();
            waiting[1 - own].push(done);
            ends[1 - own].push(chunk);
          },
          final(done) {
            ends[1 - own].once('end', done).push(null);
          },
        }),
    );
    return ends;
  });

/** The data directory's lock needs `DatabaseSync.isOpen`. */
export function importSqlite(): Promise<unknown> {
  const [major, minor] = process.versions.node.split('.').map(Number);
  if ((major - 22 || minor - 15) < 0) throw tooOld('Storage on disk', '22.15');
  return import('node:sqlite');
}

type Visit<Result = unknown> = (item: unknown, at: number) => Result;

/** An iterator with the helper methods of Node 22. It is lazy, as those are. */
class Helpers {
  readonly #source: Iterator<unknown>;

  constructor(source: Iterator<unknown>) {
    this.#source = source;
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<unknown> {
    return this.#source.next();
  }

  return(): IteratorResult<unknown> {
    return this.#source.return?.() ?? { done: true, value: undefined };
  }

  *flatMap(visit: Visit<Iterable<unknown>>): Generator<unknown> {
    let at = 0;
    for (const item of this) yield* visit(item, at++);
  }

  map(visit: Visit): Generator<unknown> {
    return this.flatMap((item, at) => [visit(item, at)]);
  }

  filter(visit: Visit): Generator<unknown> {
    return this.flatMap((item, at) => (visit(item, at) ? [item] : []));
  }

  drop(count: number): Generator<unknown> {
    return this.filter((_, at) => at >= count);
  }

  *take(count: number): Generator<unknown> {
    let left = count;
    for (const item of left > 0 ? this : []) {
      yield item;
      if (--left <= 0) return;
    }
  }

  find(visit: Visit): unknown {
    const [first] = this.filter(visit);
    return first;
  }

  some(visit: Visit): boolean {
    for (const _ of this.filter(visit)) return true;
    return false;
  }

  every(visit: Visit): boolean {
    return !this.some((item, at) => !visit(item, at));
  }

  forEach(visit: Visit): void {
    for (const _ of this.map(visit));
  }

  reduce(...args: Parameters<unknown[]['reduce']>): unknown {
    return this.toArray().reduce(...args);
  }

  toArray(): unknown[] {
    return [...this];
  }
}

const iteratorPrototype = Object.getPrototypeOf(Object.getPrototypeOf([].values()));
const hasHelpers = 'toArray' in iteratorPrototype;

/** Gives an iterator the helper methods. Any other value is returned as it is. */
export const withHelpers: (value: never) => unknown = hasHelpers
  ? value => value
  : value =>
      Object.prototype.isPrototypeOf.call(iteratorPrototype, value) ? new Helpers(value) : value;

export function iteratorFrom(source: Iterable<unknown> & Iterator<unknown>): unknown {
  return hasHelpers ? Iterator.from(source) : new Helpers(source[Symbol.iterator]?.() ?? source);
}
