/**
 * Queues the retained messages of a flow with `sendRetained`, and a site's deletions. They go through the flow's own queue, so
 * each comes after all older values of its topic and before all newer ones.
 */
import type { Broker, MessageInit, Reader } from '@godwit/broker';
import { viaProperty } from '@godwit/remotes';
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
    const queue = async (message: MessageInit, setAtMs: number): Promise<void> => {
      if (queued.has(message.topic)) return;
      if (await queueState(reader, message, setAtMs)) queued.add(message.topic);
      else isWhole = false;
    };
    await eachState(broker, this.#filter, reader.notesDeletions === true, queue, this.#stop);
    return isWhole;
  }
}

/** Visits the matching retained values, and then perhaps the deleted ones as empty messages. A time of 0 is unknown. */
export async function eachState(
  { inspector }: Broker,
  filter: string,
  hasDeletions: boolean,
  visit: (message: MessageInit, setAtMs: number) => Promise<void>,
  stop: AbortSignal,
): Promise<void> {
  const deletions = new Map<string, { readonly atMs: number; readonly via: string }>();
  if (hasDeletions)
    await inspector.eachDeletion(filter, one => deletions.set(one.topic, one), stop);
  const visitValue = (message: MessageInit, setAtSeconds: number): Promise<void> => {
    deletions.delete(message.topic);
    return visit(message, 1000 * setAtSeconds);
  };
  await inspector.eachRetained(filter, visitValue, stop);
  const visits = Array.from(deletions, ([topic, { atMs, via }]) => {
    // Its loop mark keeps a deletion that has come from a remote from going back there.
    const properties = via === '' ? {} : { userProperties: [[viaProperty, via] as const] };
    return visit({ topic, payload: new Uint8Array(), qos: 1, retain: true, properties }, atMs);
  });
  await Promise.all(visits);
}

/** @returns false if the queue has no room */
export async function queueState(
  reader: Reader,
  { properties = {}, ...message }: MessageInit,
  setAtMs: number,
): Promise<boolean> {
  // The rest of an expiry interval counts from now.
  const timeMs = properties.messageExpiryInterval === undefined ? setAtMs : 0;
  return (await reader.add([toQueued({ ...message, properties }, 'state', timeMs)], true)) > 0;
}
