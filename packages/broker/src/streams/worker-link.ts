/**
 * Connects the workers of one home to the stream store. One call at a time carries what they did, and one
 * waits for their jobs. After any failed call, all workers join again on a new link.
 */
import type { Random } from '@godwit/runtime';
import type { Offer, StorePort, WorkerEvent } from './store-port.ts';

/** Upper bound on the successes that are kept for a stream store that cannot be reached. */
const keptAnswersMax = 65_536;

export interface LinkedWorker {
  /** Forgets the jobs that are not sent yet, and returns the event with which the worker joins. */
  joining(): WorkerEvent;
  offered(offer: Offer): void;
  /** Runs once a second. */
  tick(): void;
}

export class WorkerLink {
  /** The connected workers by their numbers. */
  readonly workers: Map<number, LinkedWorker> = new Map();
  readonly #port: StorePort;
  readonly #random: Random;
  readonly #pause: () => Promise<void>;
  #events: WorkerEvent[] = [];
  /** Null before the first call, and after a failed one. */
  #link: number | null = null;
  #telling: Promise<void> | null = null;
  /** The link on which a pull is waiting. */
  #pulling: number | null = null;
  #lastWorker = 0;

  /** @param pause resolves when a failed call should be tried again */
  constructor(port: StorePort, random: Random, pause: () => Promise<void>) {
    this.#port = port;
    this.#random = random;
    this.#pause = pause;
  }

  /** Resolves when the stream store has had all events so far, or a call has failed. */
  get told(): Promise<unknown> {
    return Promise.resolve(this.#link === null ? null : this.#telling);
  }

  /** @returns the worker's number. The worker then tells its `join`. */
  add(worker: LinkedWorker): number {
    this.#lastWorker += 1;
    this.workers.set(this.#lastWorker, worker);
    return this.#lastWorker;
  }

  tell(event: WorkerEvent): void {
    this.#events.push(event);
    this.#start();
  }

  #start(): void {
    // A microtask later, so that one call carries the answers of a whole read.
    this.#telling ??= Promise.resolve()
      .then(() => this.#tellSome())
      .then(isTold => {
        if (!isTold) void this.#pause().then(() => this.#again());
        else this.#again();
      });
  }

  #again(): void {
    this.#telling = null;
    if (this.#events.length > 0 || (this.#link === null && this.workers.size > 0)) this.#start();
  }

  /** @returns false if the call failed */
  async #tellSome(): Promise<boolean> {
    const isFirst = this.#link === null;
    const link = this.#link ?? this.#random.uint32();
    let events = this.#events;
    this.#events = [];
    this.#link = link;
    if (isFirst) {
      const joins = Array.from(this.workers.values(), worker => worker.joining());
      events = [...successes(events), ...joins];
    }
    try {
      await this.#port.tell(link, isFirst, events);
      void this.#pull(link);
      return true;
    } catch {
      this.#link = null;
      this.#events = successes([...events, ...this.#events]);
      return false;
    }
  }

  async #pull(link: number): Promise<void> {
    if (this.#pulling === link) return;
    this.#pulling = link;
    try {
      while (this.#link === link && this.workers.size > 0)
        this.#handOut(link, await this.#port.pull(link));
    } catch {
      if (this.#link === link) {
        this.#link = null;
        void this.#pause().then(() => this.#start());
      }
    }
    if (this.#pulling === link) this.#pulling = null;
  }

  /** Gives each job to its worker. It empties `offers`, because V8 keeps that array during the next pull. */
  #handOut(link: number, offers: Offer[]): void {
    if (this.#link !== link) return;
    for (const offer of offers.splice(0)) this.workers.get(offer.worker)?.offered(offer);
  }
}

/** The events that still matter on a new link. They come before the joins, so they free no slot. */
function successes(events: readonly WorkerEvent[]): WorkerEvent[] {
  return events
    .filter(one => one.kind === 'answer' && one.result === 'done')
    .slice(-keptAnswersMax);
}
