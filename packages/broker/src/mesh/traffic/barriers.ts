/** Round trips to all peers that a change of subscriptions waits for. Callers in one turn share a round. */

import type { Peer } from '../peers/peer.ts';
import type { PeerTable } from '../peers/peer-table.ts';
import { noBytes, type Requests } from '../peers/requests.ts';
import { readParcel, writeParcel } from '../wire/frames.ts';
import type { LocalInterest } from './local-interest.ts';

/** A peer's lease is taken to last this much longer, in case its clock runs slower. */
const leaseMargin = 1.1;

export class Barriers {
  /** Resolves when the peers have delivered what they kept while this home was down; then null. */
  catchingUp: Promise<void> | null = null;
  readonly #table: PeerTable;
  readonly #local: LocalInterest;
  readonly #requests: Requests;
  /** The latest round for filters, and the additions that it covers. */
  #filters: { readonly additions: number; readonly done: Promise<unknown> } | null = null;

  constructor(table: PeerTable, local: LocalInterest, requests: Requests) {
    this.#table = table;
    this.#local = local;
    this.#requests = requests;
    requests.serve('$echo', () => {
      local.flush();
      return noBytes;
    });
    requests.serve('$drain', async (_, from) => {
      const peer = table.peers.get(from)!;
      // The backlog grows until this home has a lease, because no acknowledgement waits before that.
      while (!peer.isKnown && peer.link !== null) await table.changed.next();
      await peer.queue.drained();
      return noBytes;
    });
    requests.serve('$flush', () => this.#flushQueues().then(() => noBytes));
    requests.serve('$flush-topic', async body => {
      await table.retainingPeer(readParcel<string>(body)[0])?.queue.drained();
      return noBytes;
    });
  }

  start(): void {
    const { peers, context } = this.#table;
    // An earlier run of this home may have given leases just now.
    for (const peer of peers.values()) peer.grantedAtMs = context.clock.monotonicMs();
    this.catchingUp = this.#askAll('$drain').then(() => {
      this.catchingUp = null;
    });
  }

  /** Resolves when each peer has this home's filters or, lacking a lease, keeps every message. */
  readonly filtersKnown: () => Promise<unknown> = this.#oncePerTurn(() => {
    const { additions } = this.#local;
    if (this.#filters?.additions !== additions) {
      this.#filters = { additions, done: this.#askAll('$echo') };
    }
    return this.#filters.done;
  });

  /**
   * Resolves when this home has the messages that its peers have queued for it so far, or when
   * their leases have ended. The result is false if this home has stopped first.
   */
  readonly messagesReceived: () => Promise<boolean> = this.#oncePerTurn(async () => {
    await this.#askAll('$drain');
    return !this.#table.timers.isStopped;
  });

  /**
   * Resolves when the messages that any home has routed so far have reached their homes. It does
   * not wait long for a slow home.
   */
  readonly messagesArrived: () => Promise<unknown> = this.#oncePerTurn(() => {
    const timeoutMs = this.#table.settings.leaseMs / 3;
    const asked = this.#known().map(({ name }) =>
      this.#requests.ask(name, '$flush', noBytes, timeoutMs),
    );
    return Promise.allSettled([...asked, this.#flushQueues(), this.catchingUp]);
  });

  /**
   * Resolves when this home has the filters that `homes` have under its map, or has no lease or link
   * from them.
   */
  filtersReceived(homes: readonly string[]): Promise<unknown> {
    const nowMs = this.#table.context.clock.monotonicMs();
    const asked = this.#known()
      .filter(({ name }) => homes.includes(name))
      .map(peer => this.#requests.ask(peer.name, '$echo', noBytes, peer.leaseUntilMs - nowMs));
    return Promise.allSettled(asked);
  }

  /**
   * Resolves when the topic's home has the messages that `sender` has queued for it so far. Rejects
   * after a short time.
   */
  retainedArrived(sender: string, topic: string): Promise<unknown> {
    const timeoutMs = this.#table.settings.leaseMs / 6;
    return this.#requests.ask(sender, '$flush-topic', writeParcel(topic), timeoutMs);
  }

  #oncePerTurn<Result>(round: () => Promise<Result>): () => Promise<Result> {
    let next: Promise<Result> | null = null;
    return () => {
      next ??= new Promise(resolve =>
        this.#table.context.clock.defer(() => {
          next = null;
          this.#local.flush();
          resolve(round());
        }),
      );
      return next;
    };
  }

  #known(): Peer[] {
    return [...this.#table.peers.values()].filter(({ isKnown }) => isKnown);
  }

  async #flushQueues(): Promise<void> {
    const { timers, settings } = this.#table;
    const busy = this.#known().filter(({ queue }) => queue.length > 0);
    if (busy.length === 0) return;
    await timers.atMost(
      settings.leaseMs / 6,
      Promise.all(busy.map(({ queue }) => queue.drained())),
    );
  }

  #askAll(service: string): Promise<unknown> {
    return Promise.all(this.#table.peers.values().map(peer => this.#ask(peer, service)));
  }

  /** Resolves when the peer has answered, or when the lease that it holds now has ended. */
  async #ask(peer: Peer, service: string): Promise<void> {
    const { context, settings, timers, changed } = this.#table;
    const endMs = peer.grantedAtMs + leaseMargin * settings.leaseMs;
    const leftMs = (): number => endMs - context.clock.monotonicMs();
    while (leftMs() > 0 && !timers.isStopped) {
      const change = changed.next();
      const answer = peer.link && this.#requests.ask(peer.name, service, noBytes, leftMs());
      if (await answer?.catch(() => null)) return;
      await timers.atMost(leftMs(), change);
    }
  }
}
