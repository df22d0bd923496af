/**
 * One reload checks a file of users or rules, warns of its doubtful lines, and loads it. These steps
 * share one parse, which can be made ahead and in turns, so that a large file holds up no client.
 */
import { atOnce, BoundedMap, type Steps } from '@godwit/runtime/internal';
import { FileFaultError, type LineFault } from './file-fault-error.ts';

type OnDoubt = (doubt: LineFault) => void;

/** Yields after each line. */
type Parser<T> = (file: string, text: string, onDoubt: OnDoubt) => Steps<T>;

interface Origin {
  readonly text: string;
  readonly doubts: readonly LineFault[];
}

const filesMax = 64;

/** Reuses the last result or error for the same file and text, unless that has been collected. */
export class SharedParser<T extends object> {
  readonly #parse: Parser<T>;
  readonly #origins = new WeakMap<T | Error, Origin>();
  readonly #last = new BoundedMap<string, WeakRef<T | Error>>(filesMax);

  constructor(parse: Parser<T>) {
    this.#parse = parse;
  }

  /** @throws what the parser throws; without `onDoubt`, also FileFaultError for doubtful lines */
  parse(file: string, text: string, onDoubt?: OnDoubt): T {
    return atOnce(this.steps(file, text, onDoubt));
  }

  *steps(file: string, text: string, onDoubt?: OnDoubt): Steps<T> {
    let outcome = this.#last.get(file)?.deref();
    if (outcome === undefined || this.#origins.get(outcome)!.text !== text)
      outcome = yield* this.#parseAnew(file, text);
    const { doubts } = this.#origins.get(outcome)!;
    for (const doubt of doubts) onDoubt?.(doubt);
    if (outcome instanceof Error) throw outcome;
    if (onDoubt === undefined && doubts.length > 0) throw new FileFaultError(file, doubts);
    return outcome;
  }

  *#parseAnew(file: string, text: string): Steps<T | Error> {
    const doubts: LineFault[] = [];
    let outcome: T | Error;
    try {
      outcome = yield* this.#parse(file, text, doubt => doubts.push(doubt));
    } catch (error) {
      outcome = error as Error;
    }
    this.#origins.set(outcome, { text, doubts });
    this.#last.set(file, new WeakRef(outcome));
    return outcome;
  }
}
