/** Callers of `settle`, which wait until earlier marks and entries are durable. */

interface Waiting {
  /** The last position offered before the call of `settle`. */
  readonly position: number;
  readonly done: () => void;
}

export class SettleQueue {
  #waiting: Waiting[] = [];
  #taken = 0;

  get empty(): boolean {
    return this.#waiting.length === 0;
  }

  /** Whether a caller waits for the current batch, which must then be synced. */
  get taken(): boolean {
    return this.#taken > 0;
  }

  add(position: number, done: () => void): void {
    this.#waiting.push({ position, done });
  }

  /** Whether the next batch settles a caller, given that entries up to `accepted` are durable. */
  ready(accepted: number): boolean {
    return this.#waiting.length > 0 && this.#waiting[0].position <= accepted;
  }

  /** Records that the current batch holds the marks of all waiting callers. */
  take(): void {
    this.#taken = this.#waiting.length;
  }

  /** Undoes `take`: the marks were removed from the current batch. */
  putBack(): void {
    this.#taken = 0;
  }

  /** Removes and returns the callbacks whose data is durable, in call order. */
  settled(accepted: number): (() => void)[] {
    let count = 0;
    while (count < this.#taken && this.#waiting[count].position <= accepted) count += 1;
    this.#taken = 0;
    return this.#waiting.splice(0, count).map(({ done }) => done);
  }
}
