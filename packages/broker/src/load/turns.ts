/**
 * Shares the event loop between clients: who has asked for dear work waits until others had their
 * turn. A PUBLISH to a topic that is known costs a tenth of a microsecond, a filter a hundred times
 * that: without this, what one client sends at once could hold everybody else for a second.
 */
import type { Clock, Timer } from '@godwit/runtime';
import type { Metrics } from '../metrics/metrics.ts';

/** What is dear, in microseconds of a processor, about. */
export const Work = { subscribe: 8, unsubscribe: 4, retain: 3, retained: 1 } as const;
/** To look up the subscribers of a topic. */
const topicWork = 3;
/** Bytes that are read, and bytes of properties, for a microsecond: shifts. */
const readShift = 11;
const propertiesShift = 7;

/** To send a message on to one more client. */
const sentWork = 1 / 16;
/** Work that a client may have done in a row. */
const clientWorkMax = 1_000;
/** Work of clients that waited, for each turn of the loop. */
const turnWork = 2_000;

interface Waiting {
  readonly go: () => void;
  /** What it had done the last time, and will want again. */
  readonly work: number;
  isCancelled: boolean;
}

export class Turns {
  readonly #clock: Clock;
  readonly #metrics: Metrics;
  #added: number;
  /** Who was served last, and the work that had been done when that began. */
  #client: object | null;
  #since: number;
  /** Who came first is first. */
  #waiting: Waiting[];
  #isScheduled: boolean;

  constructor(clock: Clock, metrics: Metrics) {
    this.#clock = clock;
    this.#metrics = metrics;
    this.#added = 0;
    this.#client = null;
    this.#since = 0;
    this.#waiting = [];
    this.#isScheduled = false;
  }

  /** Work that was done for all clients since the start. */
  get #work(): number {
    const { topicsResolved, messagesSent } = this.#metrics;
    return this.#added + topicsResolved * topicWork + messagesSent * sentWork;
  }

  /** What `client` has sent is about to be handled. */
  begin(client: object, bytes: number): void {
    if (this.#client !== client) {
      this.#client = client;
      this.#since = this.#work;
    }
    this.#added += bytes >> readShift;
  }

  /** Counts work, as {@link Work} has it. */
  add(work: number): void {
    this.#added += work;
  }

  /** Counts the properties of a PUBLISH, which are looked at one by one. */
  addProperties(bytes: number): void {
    this.#added += bytes >> propertiesShift;
  }

  /** Whether the client that is served has had its turn. */
  get isOver(): boolean {
    return this.#work - this.#since >= clientWorkMax;
  }

  /** Calls `go` when it is the client's turn again: at the earliest when all others were heard. */
  wait(go: () => void): Timer {
    const waiting = { go, work: this.#work - this.#since, isCancelled: false };
    this.#client = null;
    this.#waiting.push(waiting);
    this.#schedule();
    return {
      cancel: () => {
        waiting.isCancelled = true;
      },
    };
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.defer(() => this.#next());
  }

  #next(): void {
    this.#isScheduled = false;
    let left = turnWork;
    let count = 0;
    const waiting = this.#waiting;
    this.#waiting = [];
    while (left > 0 && count < waiting.length) {
      const { go, work, isCancelled } = waiting[count];
      count += 1;
      if (isCancelled) continue;
      left -= work;
      go();
    }
    // Who has come meanwhile is behind those who have waited.
    if (count < waiting.length) this.#waiting = waiting.slice(count).concat(this.#waiting);
    if (this.#waiting.length > 0) this.#schedule();
  }
}
