/**
 * Keeps a site's backlog from replacing retained values that the centre has got later: from another
 * writer of the topic, or from the site itself before it was restored from a backup.
 */
import type { Client } from '@godwit/client';
import type { FlowContext, FlowRecord } from '../remote.ts';
import { withTimeout } from '../waiting.ts';
import { isAskable, ownMarkOf, remoteValues } from './remote-values.ts';
import { askedTopicsMax } from './retained-topics.ts';
import type { Mark } from './site-marks.ts';

/** What the centre had for a topic when it was asked. A deletion counts as a value. */
interface Value {
  /** The mark of a value that this site has sent. */
  readonly own?: Mark | undefined;
  /** The earliest monotonic time at which another client can have set the value. */
  readonly setAtMs?: number;
}

/** Upper bound on the remembered topics. Beyond it, the centre is asked for them again. */
const topicsMax = 100_000;

/** Serves one connection. */
export class NewerValues {
  readonly #client: Client;
  readonly #flow: FlowContext;
  readonly #readyAtMs: number;
  readonly #values = new Map<string, Value>();

  /** @param readyAtMs records that arrived before this monotonic time are the backlog */
  constructor(client: Client, flow: FlowContext, readyAtMs: number) {
    this.#client = client;
    this.#flow = flow;
    this.#readyAtMs = readyAtMs;
  }

  /** Asks the centre for the topics of the records that it has not been asked for yet. */
  async learn(records: readonly FlowRecord[]): Promise<void> {
    if (this.#values.size > topicsMax) this.#values.clear();
    const unknown = records.filter(one => this.#isBacklog(one) && !this.#values.has(one.place));
    const byTopic = new Map(unknown.map(record => [record.place, record]));
    const client = this.#client;
    const topics = [...byTopic.keys()].filter(topic => isAskable(client, topic));
    for (let start = 0; start < topics.length; start += askedTopicsMax) {
      const part = topics.slice(start, start + askedTopicsMax);
      const found = await withTimeout(this.#flow, () =>
        remoteValues(client, this.#flow.clock, part),
      );
      for (const topic of part) {
        const own = ownMarkOf(found.get(topic), byTopic.get(topic)!);
        this.#values.set(
          topic,
          own ? { own } : { setAtMs: found.get(topic)?.setAtMs ?? Number.NaN },
        );
      }
    }
  }

  /** Whether the site has sent a later record of the topic before it went back in time. */
  isSuperseded(record: FlowRecord): boolean {
    const { own } = (this.#isBacklog(record) && this.#values.get(record.place)) || {};
    // The time alone would mislead after the site's clock was set back.
    return (own?.timeMs ?? 0) >= record.timeMs! && (own?.number ?? 0) > record.position.number;
  }

  /** Whether another client has written the topic at the centre after the record arrived here. */
  isOvertaken(record: FlowRecord): boolean {
    const { setAtMs } = (this.#isBacklog(record) && this.#values.get(record.place)) || {};
    return setAtMs !== undefined && setAtMs > record.arrivedAtMs!;
  }

  #isBacklog({ retain, isState, arrivedAtMs = Infinity }: FlowRecord): boolean {
    return retain && !isState && arrivedAtMs < this.#readyAtMs;
  }
}
