/**
 * Models an accept log after a crash. It must hold every accepted entry that has a holder, a prefix
 * of the unaccepted offers, and nothing that was never offered. Each mark must be at least as new
 * as its last settled value.
 */

interface Offered {
  readonly at: number;
  readonly text: string;
  accepted: boolean;
  released: boolean;
}

/** A mark's values in order; null where it was forgotten. */
interface Mark {
  readonly values: (string | null)[];
  /** Index of the oldest value that recovery may find. */
  oldest: number;
}

/** The entries and marks found by recovery. */
export interface FoundLog {
  readonly entries: ReadonlyMap<number, string>;
  readonly marks: ReadonlyMap<number, string>;
}

export class AcceptModel {
  #offered: Offered[] = [];
  readonly #marks = new Map<number, Mark>();
  #last = 0;

  /** Notes an offer that was taken. */
  offer(at: number, text: string): void {
    if (at <= this.#last) throw new Error(`position ${at} after ${this.#last}`);
    this.#last = at;
    this.#offered.push({ at, text, accepted: false, released: false });
  }

  accepted(upTo: number): void {
    for (const entry of this.#offered) if (entry.at <= upTo) entry.accepted = true;
  }

  /** Entries that can be read and released, oldest first. */
  get held(): readonly { readonly at: number; readonly text: string }[] {
    return this.#offered.filter(({ released }) => !released);
  }

  release(at: number): void {
    const entry = this.#offered.find(other => other.at === at);
    if (entry !== undefined) entry.released = true;
  }

  /** Notes a change of a mark; null: it is forgotten. */
  mark(key: number, value: string | null): void {
    const mark = this.#marks.get(key) ?? { values: [null], oldest: 0 };
    this.#marks.set(key, mark);
    mark.values.push(value);
  }

  /** The present value of a mark. */
  valueOf(key: number): string {
    return this.#marks.get(key)?.values.at(-1) ?? '';
  }

  /** Returns a function to call when the current values of all marks are durable. */
  settling(): () => void {
    const now = [...this.#marks].map(([, mark]) => ({ mark, oldest: mark.values.length - 1 }));
    const upTo = this.#last;
    return () => {
      const open = this.#offered.find(({ at, accepted }) => at <= upTo && !accepted);
      if (open !== undefined) throw new Error(`settled before ${open.text} was accepted`);
      for (const { mark, oldest } of now) mark.oldest = Math.max(mark.oldest, oldest);
    };
  }

  /** Returns null if a crash may leave this state, otherwise describes the violation. */
  judge({ entries, marks }: FoundLog): string | null {
    for (const [at, text] of entries) {
      const offered = this.#offered.find(entry => entry.at === at);
      if (offered?.text !== text) return `has ${text} at ${at}, which was not offered`;
    }
    let lost: string | null = null;
    for (const { at, text, accepted, released } of this.#offered) {
      if (entries.has(at)) {
        if (lost !== null && !accepted) return `has ${text}, but not ${lost} before it`;
      } else {
        if (accepted && !released) return `lost ${text}`;
        if (!accepted) lost ??= text;
      }
    }
    return this.#judgeMarks(marks);
  }

  /** Adopts the recovered log as the model's new state. */
  settle({ entries, marks }: FoundLog): void {
    this.#offered = [...entries]
      .sort(([a], [b]) => a - b)
      .map(([at, text]) => ({ at, text, accepted: true, released: false }));
    for (const [key, mark] of this.#marks) {
      mark.values.splice(0, mark.values.length, marks.get(key) ?? null);
      mark.oldest = 0;
    }
  }

  #judgeMarks(found: ReadonlyMap<number, string>): string | null {
    for (const key of found.keys()) {
      if (!this.#marks.has(key)) return `has mark ${key}, which was never touched`;
    }
    for (const [key, { values, oldest }] of this.#marks) {
      const value = found.get(key) ?? null;
      if (!values.includes(value, oldest)) {
        return `mark ${key} is ${value}, must be one of ${values.slice(oldest)}`;
      }
    }
    return null;
  }
}
