/**
 * The durable sessions by their numbers. Numbers are mostly consecutive, so an array is smaller and
 * faster than a map. V8 turns the array into a hash table if it gets sparse.
 */
import type { DurableSession } from './durable-session.ts';

export class NumberedSessions {
  size = 0;
  readonly #sessions: DurableSession[] = [];

  get(number: number): DurableSession | undefined {
    return this.#sessions[number];
  }

  add(session: DurableSession): void {
    if (this.get(session.number) === undefined) this.size += 1;
    this.#sessions[session.number] = session;
  }

  delete(number: number): void {
    if (this.get(number) !== undefined) this.size -= 1;
    delete this.#sessions[number];
  }

  values(): DurableSession[] {
    return Object.values(this.#sessions);
  }
}
