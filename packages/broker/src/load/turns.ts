/**
 * Shares the event loop fairly: a client that has caused expensive work waits until others have had
 * their turn. A PUBLISH to a cached topic takes about 0.1 µs, and a subscription a hundred times
 * that. Without turns, one client's burst could block all others for a second.
 */
import type { DatelessClock, Timer } from '@godwit/runtime';
import type { Metrics } from '../metrics/metrics.ts';

/** Estimated cost of expensive operations. All work is counted in microseconds of CPU time. */
export const Work = {
  subscribe: 8,
  unsubscribe: 4,
  retain: 3,
  retained: 1,
  mismatch: 8,
  encode: 6,
} as const;
/** Cost of looking up a topic's subscribers. */
const topicWork = 3;
/** Right shifts that convert bytes read and property bytes to microseconds. */
const readShift = 11;
const propertiesShift = 7;

/** A message for this many receivers takes so long that other clients are served before the next one. */
export const receiversPerTurn = 20_000;

/** Cost of sending a message to one client. */
const sentWork = 1 / 16;
/** Work that one client may cause in a turn. */
const clientWorkMax = 1_000;
/** Work of waiting clients that is resumed per turn of the event loop. */
const turnWork = 2_000;

interface Waiting {
  readonly go: () => void;
  /** The work of the client's last turn, as an estimate for its next. */
  readonly work: number;
  isCancelled: boolean;
}

export class Turns {
  /** {@link end} has ended the current turn. This is cheaper to read than {@link isOver}. */
  isEnded = false;
  readonly #clock: DatelessClock;
  readonly #metrics: Metrics;
  #added: number;
  /** The client being served. `#since` is the total work at the start of its turn. */
  #client: object | null;
  #since: number;
  /** Waiting clients, in order of arrival. */
  #waiting: Waiting[];
  #isScheduled: boolean;

  constructor(clock: DatelessClock, metrics: Metrics) {
    this.#clock = clock;
    this.#metrics = metrics;
    this.#added = 0;
    this.#client = null;
    this.#since = 0;
    this.#waiting = [];
    this.#isScheduled = false;
  }

  /** Work that was done for all clients since the start. */
  #work(): number {
    const { topicsResolved, messagesSent } = this.#metrics;
    return this.#added + topicsResolved * topicWork + messagesSent * sentWork;
  }

  /** Starts or continues a client's turn, and counts the bytes that it has sent. */
  begin(client: object, bytes: number): void {
    this.isEnded = false;
    if (this.#client !== client) {
      this.#client = client;
      this.#since = this.#work();
    }
    this.#added += bytes >> readShift;
  }

  /** Counts work in the units of {@link Work}. */
  add(work: number): void {
    this.#added += work;
  }

  /** Ends the current client's turn after its current packet. */
  end(): void {
    this.#added += turnWork;
    this.isEnded = true;
  }

  /** Counts the work of scanning the properties of a PUBLISH. */
  addProperties(bytes: number): void {
    this.#added += bytes >> propertiesShift;
  }

  /** Whether the current client has used up its turn. */
  get isOver(): boolean {
    return this.#work() - this.#since >= clientWorkMax;
  }

  /** Calls `go` at the client's next turn, after all other clients have been read. */
  wait(go: () => void): Timer {
    const waiting = { go, work: this.#work() - this.#since, isCancelled: false };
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
    // New waiters go behind those that are still waiting.
    if (count < waiting.length) this.#waiting = waiting.slice(count).concat(this.#waiting);
    if (this.#waiting.length > 0) this.#schedule();
  }
}
