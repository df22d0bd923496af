/**
 * Queues the retained messages of a flow with `sendRetained`, and a site's deletions. They go through the flow's own queue, so
 * each comes after all older values of its topic and before all newer ones.
 */
import type { Broker, MessageInit, Reader } from '@godwit/broker';
import { type Clock, sleep } from '@godwit/runtime';
import { toQueued } from '../run/queued-message.ts';

const pollMs = 200;
/** The pause after the queue had no room for all retained messages. */
const retryMs = 10_000;

interface RefillParts {
  readonly broker: Broker;
  readonly reader: Reader;
  readonly clock: Clock;
}

export class RetainedRefill {
  readonly #parts: RefillParts;
  readonly #filter: string;
  readonly #stop: AbortSignal;
  #isWanted = false;
  #isRunning = false;

  constructor(parts: RefillParts, filter: string, stop: AbortSignal) {
    this.#parts = parts;
    this.#filter = filter;
    this.#stop = stop;
  }

  /**
   * Starts a refill once the present backlog is done, so that a flapping line piles up no copies.
   * @returns whether this call has queued all messages; false if it has joined an earlier one
   */
  async request(): Promise<boolean> {
    const { reader, clock } = this.#parts;
    const stop = this.#stop;
    this.#isWanted = true;
    if (this.#isRunning) return false;
    this.#isRunning = true;
    /** The topics that an unfinished refill has queued. */
    const queued = new Set<string>();
    for (let isWhole = true; (this.#isWanted || !isWhole) && !stop.aborted;) {
      const { lastNumber } = reader.stats;
      while (reader.stats.doneUpTo < lastNumber && !stop.aborted) await sleep(clock, pollMs, stop);
      if (this.#isWanted) queued.clear();
      this.#isWanted = false;
      const { size } = queued;
      // The engine itself reports a failure of the disk.
      isWhole = await this.#queueAll(queued).catch(() => false);
      if (!isWhole && queued.size === size) await sleep(clock, retryMs, stop);
    }
    this.#isRunning = false;
    return !stop.aborted;
  }

  /** @returns false if the queue had no room for some messages */
  async #queueAll(queued: Set<string>): Promise<boolean> {
    const { broker, reader } = this.#parts;
    let isWhole = true;
    const queue = async (
      { properties = {}, ...message }: MessageInit,
      setAtSeconds: number,
    ): Promise<void> => {
      if (queued.has(message.topic)) return;
      // The rest of an expiry interval counts from now.
      const timeMs =
        properties.messageExpiryInterval === undefined ? Math.round(setAtSeconds * 1000) : 0;
      if ((await reader.add([toQueued({ ...message, properties }, 'state', timeMs)], true)) === 0)
        isWhole = false;
      else queued.add(message.topic);
    };
    await broker.inspector.eachRetained(this.#filter, queue, this.#stop);
    if (!isWhole || !reader.notesDeletions) return isWhole;
    const deletions: { topic: string; atMs: number }[] = [];
    await broker.inspector.eachDeletion(this.#filter, one => deletions.push(one), this.#stop);
    // A topic that has a value again is among the queued ones.
    const empty = { payload: new Uint8Array(), qos: 1, retain: true } as const;
    await Promise.all(deletions.map(({ topic, atMs }) => queue({ ...empty, topic }, atMs / 1000)));
    return isWhole;
  }
}
