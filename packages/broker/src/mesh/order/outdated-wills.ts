/**
 * Discards the held wills whose topics have got a retained value on another home. Each home notes
 * the topics that its own publishers retain, and a home that holds wills keeps asking for them.
 */
import type { PeerTable } from '../peers/peer-table.ts';
import type { Requests } from '../peers/requests.ts';
import { readParcel, writeParcel } from '../wire/frames.ts';
import type { RecentTopics } from './recent-topics.ts';

const service = '$retained-since';

/** `awaySinceUs` is when the answering home last lost the asking one. All times are mesh time. */
type Answer = [awaySinceUs: number, writes: [topic: string, timeUs: number][]];

export class OutdatedWills {
  readonly #table: PeerTable;
  readonly #requests: Requests;
  /** For each home, the mesh time of the last request that it has answered. */
  readonly #askedAtUs = new Map<string, number>();
  /** The last time at which this home held no will; 0 if it has held some since its start. */
  #idleAtUs = 0;

  /** @param published the mesh time at which this home's publishers last retained each topic */
  constructor(table: PeerTable, requests: Requests, published: RecentTopics<number>) {
    this.#table = table;
    this.#requests = requests;
    requests.serve(service, (body, from) => {
      const [sinceUs] = readParcel<number>(body);
      const writes = published.entries().filter(([, timeUs]) => timeUs > sinceUs);
      return writeParcel([table.peers.get(from)?.awaySinceUs ?? 0, [...writes]] satisfies Answer);
    });
  }

  /** Discards the held wills that a write on a linked home has outdated. Never rejects. */
  async discard(): Promise<void> {
    const { context, settings, time, linked } = this.#table;
    if (!context.durability?.heldWills.size) this.#idleAtUs = time.nowUs();
    else await Promise.allSettled([settings.self, ...linked].map(home => this.#ask(home)));
  }

  async #ask(home: string): Promise<void> {
    const { context, settings, time } = this.#table;
    const nowUs = time.nowUs();
    // The overlap covers the wills that were on their way here from another home.
    const overlapUs = (1000 * settings.leaseMs) / 3;
    const sinceUs = Math.max(this.#idleAtUs, this.#askedAtUs.get(home) ?? 0) - overlapUs;
    const answer = await this.#requests.ask(home, service, writeParcel(sinceUs), settings.leaseMs);
    const [[awaySinceUs, writes]] = readParcel<Answer>(answer);
    this.#askedAtUs.set(home, nowUs);
    for (const [topic, timeUs] of writes)
      context.durability!.heldWills.onRetained(
        topic,
        '',
        time.toMonotonic(timeUs),
        timeUs > awaySinceUs,
      );
  }
}
