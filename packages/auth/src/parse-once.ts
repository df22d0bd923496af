/**
 * One reload checks a file of users or rules, warns of its doubtful lines, and loads it. These steps
 * share one parse, which can be made ahead and in turns, so that a large file holds up no client.
 */
import { atOnce, BoundedMap, type Steps } from '@godwit/runtime/internal';
import type { LineFault } from './file-fault-error.ts';

type OnDoubt = (doubt: LineFault) => void;

/** Yields after each line. Without `onDoubt`, it must throw for a doubtful line. */
type Parser<T> = (file: string, text: string, onDoubt?: OnDoubt) => Steps<T>;

interface Origin {
  readonly text: string;
  readonly doubts: readonly LineFault[];
}

const filesMax = 64;

/** Reuses the last result for the same file and text, unless that has been collected. */
export class SharedParser<T extends object> {
  readonly #parse: Parser<T>;
  readonly #origins = new WeakMap<T, Origin>();
  readonly #last = new BoundedMap<string, WeakRef<T>>(filesMax);

  constructor(parse: Parser<T>) {
    this.#parse = parse;
  }

  parse(file: string, text: string, onDoubt?: OnDoubt): T {
    return atOnce(this.steps(file, text, onDoubt));
  }

  *steps(file: string, text: string, onDoubt?: OnDoubt): Steps<T> {
    const known = this.#last.get(file)?.deref();
    const origin = known && this.#origins.get(known);
    if (origin?.text === text && (onDoubt || origin.doubts.length === 0)) {
      for (const doubt of origin.doubts) onDoubt?.(doubt);
      return known!;
    }
    const doubts: LineFault[] = [];
    const note = (doubt: LineFault): void => {
      doubts.push(doubt);
      onDoubt?.(doubt);
    };
    const result = yield* this.#parse(file, text, onDoubt && note);
    this.#origins.set(result, { text, doubts });
    this.#last.set(file, new WeakRef(result));
    return result;
  }
}
