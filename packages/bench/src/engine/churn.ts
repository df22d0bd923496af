/** Clients that subscribe and unsubscribe at a given rate, each filter used once. */
import type { Clock, Timer } from '@godwit/runtime';
import type { ClientLink } from './client-link.ts';

const stepMs = 10;

export class Churn {
  readonly #links: readonly ClientLink[];
  readonly #rate: number;
  readonly #prefix: string;
  readonly #clock: Clock;
  readonly #startMs: number;
  readonly #idle: ClientLink[];
  readonly #busy: Set<Promise<void>>;
  #begun: number;
  #done: number;
  #timer: Timer;

  /** @param rate subscriptions made, and as many given up, per second */
  constructor(links: readonly ClientLink[], rate: number, prefix: string, clock: Clock) {
    this.#links = links;
    this.#rate = rate;
    this.#prefix = prefix;
    this.#clock = clock;
    this.#startMs = clock.monotonicMs();
    this.#idle = [...links];
    this.#busy = new Set();
    this.#begun = 0;
    this.#done = 0;
    this.#timer = clock.after(0, () => this.#step());
  }

  /** @returns the achieved rate per second, which is below the target if the server is slower */
  async stop(): Promise<number> {
    this.#timer.cancel();
    const seconds = (this.#clock.monotonicMs() - this.#startMs) / 1000;
    const done = this.#done;
    await Promise.all(this.#busy);
    return done / seconds;
  }

  #step(): void {
    if (!this.#links.some(({ isOpen }) => isOpen)) return;
    const due = (this.#rate * (this.#clock.monotonicMs() - this.#startMs)) / 1000;
    const each = Math.ceil((due - this.#begun) / this.#links.length);
    while (this.#begun < due && this.#idle.length > 0)
      this.#use(this.#idle.pop() as ClientLink, each);
    this.#timer = this.#clock.after(stepMs, () => this.#step());
  }

  #use(link: ClientLink, count: number): void {
    const first = this.#begun;
    this.#begun += count;
    const filters = Array.from({ length: count }, (_, i) => `${this.#prefix}/${first + i}/+`);
    const work = link.visit(filters).then(
      () => {
        this.#done += count;
        this.#idle.push(link);
      },
      // whose connection has ended is not asked again
      () => {},
    );
    this.#busy.add(work);
    void work.then(() => this.#busy.delete(work));
  }
}
