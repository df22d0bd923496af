/**
 * Merges the peers' backlogs by time, after this home has started or was cut off from all of them.
 * The oldest message goes to its inbox once each peer has shown a message or has said that it has
 * no more. At all other times, messages pass straight through.
 */
import { Fifo } from '../../load/fifo.ts';
import type { Peer } from '../peers/peer.ts';
import type { PeerTable } from '../peers/peer-table.ts';
import { noBytes, type Requests } from '../peers/requests.ts';
import { causeText } from '../wire/cause-text.ts';
import { type ForwardedMessage, Lane, readEnvelope } from '../wire/frames.ts';

interface Item {
  readonly peer: Peer;
  readonly forwarded: ForwardedMessage;
  readonly receivedAtMs: number;
  /** When the peer accepted the message, in mesh time. */
  timeUs: number;
}

/** The messages of one peer that wait for their turn. */
class Backlog {
  /** The peer's window bounds these messages, because they are not confirmed yet. */
  readonly numbered = new Fifo<Item>();
  readonly qos0 = new Fifo<Item>();
  /** The peer may have older messages that it has not shown yet. */
  hasMore = true;
  /** The merge has stopped waiting for the peer. */
  isGivenUp = false;
  /** The peer's messages pass straight through, because a publisher waits for one of them. */
  isSkipped = false;

  giveUp(): void {
    this.isGivenUp = true;
    this.hasMore = false;
  }
}

/** Each item counts for this many bytes beside its packets. */
const itemBytes = 256;
/** A long round leaves a new backlog, so another round follows, up to this many in all. */
const roundsMax = 8;

export class BacklogMerge {
  bytes = 0;
  readonly #table: PeerTable;
  readonly #requests: Requests;
  /** Empty unless a merge is running. */
  readonly #backlogs = new Map<Peer, Backlog>();
  /** All leases have ended, so the next sign of a peer begins a merge. */
  #isCutOff = false;
  /** The merge that runs after this home was cut off; null while none does. */
  #returning: Promise<void> | null = null;
  #progressAtMs = 0;

  constructor(table: PeerTable, requests: Requests) {
    this.#table = table;
    this.#requests = requests;
    requests.serve('$skip-merge', (_, from) => {
      for (const [{ name }, backlog] of this.#backlogs) if (name === from) this.#skip(backlog);
      return noBytes;
    });
  }

  /** Resolves when the backlogs are delivered. A silent peer is awaited for one lease. */
  async run(): Promise<void> {
    const { context, settings, peers, unknown, timers, changed } = this.#table;
    const { clock } = context;
    const backlogs = this.#backlogs;
    this.#isCutOff = false;
    // A home without shares has no publishers, and may never have started.
    for (const peer of peers.values())
      if (peer.isKnown || unknown.includes(peer)) backlogs.set(peer, new Backlog());
    // The peers may need seconds to find a home that has moved, and no message waits before that.
    const isUnlinked = (): boolean => peers.values().every(({ link }) => link === null);
    while (backlogs.size > 0 && isUnlinked() && !timers.isStopped) await changed.next();
    for (let round = 0; round < roundsMax && !timers.isStopped; round += 1) {
      const sinceMs = clock.monotonicMs();
      this.#progressAtMs = sinceMs;
      await Promise.all(Array.from(backlogs, ([peer, backlog]) => this.#drain(peer, backlog)));
      if (clock.monotonicMs() - sinceMs < settings.leaseMs / 6) break;
    }
    backlogs.clear();
    this.onLease();
  }

  /**
   * After this home was cut off, resolves when it has the peers' backlogs, or after two leases.
   * @param asker the home that wants to read this home's retained messages
   */
  caughtUp(asker: string): Promise<unknown> | null {
    const { settings, timers } = this.#table;
    if (asker !== settings.self) this.#onPeerHeard();
    return this.#returning && timers.atMost(2 * settings.leaseMs, this.#returning);
  }

  /** Stops waiting for the peers that have no link, unless no message waits for them. */
  skipUnlinked(): void {
    if (this.bytes === 0) return;
    for (const [{ link }, backlog] of this.#backlogs) if (link === null) backlog.giveUp();
    this.#release();
  }

  /** Notices that the last lease has ended, or that the first one is back. */
  onLease(): void {
    const { peers } = this.#table;
    if (this.#backlogs.size > 0) return;
    if (peers.values().every(({ isKnown }) => !isKnown)) this.#isCutOff = peers.size > 1;
    else this.#onPeerHeard();
  }

  receive(peer: Peer, forwarded: ForwardedMessage): void {
    this.#onPeerHeard();
    const backlog = this.#backlogs.get(peer);
    const isQos0 = forwarded.lane === Lane.none;
    if (backlog === undefined || backlog.isSkipped || !(isQos0 || peer.inbox.isOpen)) {
      peer.inbox.receive(forwarded);
      return;
    }
    const items = isQos0 ? backlog.qos0 : backlog.numbered;
    this.#add(items, peer, forwarded);
    // No window bounds QoS 0, so it gives up its place in the order when memory is short.
    while (backlog.qos0.length > 0 && this.bytes > this.#table.context.memory.bufferBytesMax / 2)
      this.#deliver(backlog.qos0);
    this.#release();
  }

  /** Drops the peer's unconfirmed messages, which it is going to send again. */
  forget(peer: Peer): void {
    const items = this.#backlogs.get(peer)?.numbered;
    while (items?.length) this.#shift(items);
  }

  #onPeerHeard(): void {
    if (!this.#isCutOff) return;
    this.#returning = this.run().then(() => {
      this.#returning = null;
    });
  }

  #skip(backlog: Backlog): void {
    const { numbered, qos0 } = backlog;
    this.skipUnlinked();
    // Without a message in the merge, the publisher waits only for the disk.
    if (numbered.length === 0) return;
    this.#table.context.metrics.orderTimeouts += 1;
    backlog.isSkipped = true;
    backlog.giveUp();
    while (numbered.length + qos0.length > 0)
      this.#deliver(older(older(undefined, numbered), qos0)!);
    this.#release();
  }

  #add(items: Fifo<Item>, peer: Peer, forwarded: ForwardedMessage): void {
    const { context, time } = this.#table;
    const { envelope, ageMs, packets } = forwarded;
    const timeUs = envelope === null ? undefined : readEnvelope(envelope).timeUs;
    // The age of an earlier message may come from a calendar that has been set back since.
    for (let at = items.length - 1; timeUs && at >= 0 && items.at(at)!.timeUs > timeUs; at -= 1)
      items.at(at)!.timeUs = timeUs;
    this.bytes += itemBytes + packets.length;
    items.push({
      peer,
      forwarded: { ...forwarded, packets: Buffer.from(packets) },
      receivedAtMs: context.clock.monotonicMs(),
      timeUs: timeUs ?? time.nowUs() - 1000 * ageMs,
    });
  }

  /** Resolves when this home has all that the peer has queued so far, or has given up on it. */
  async #drain(peer: Peer, backlog: Backlog): Promise<void> {
    const { context, settings, timers, changed } = this.#table;
    const leftMs = (): number =>
      this.#progressAtMs + settings.leaseMs - context.clock.monotonicMs();
    backlog.hasMore = !backlog.isGivenUp;
    while (backlog.hasMore && !timers.isStopped) {
      // A peer that has shown a message is not the one that holds the merge up.
      const waitMs = backlog.numbered.length > 0 && leftMs() <= 0 ? settings.leaseMs : leftMs();
      if (waitMs <= 0) {
        context.metrics.orderTimeouts += 1;
        backlog.giveUp();
      } else if (peer.link === null) await timers.atMost(waitMs, changed.next());
      else if (await this.#requests.ask(peer.name, '$drain', noBytes, waitMs).catch(() => null))
        backlog.hasMore = false;
    }
    this.#release();
  }

  #release(): void {
    const { context, timers } = this.#table;
    while (!timers.isStopped) {
      let oldest: Fifo<Item> | undefined;
      for (const { numbered, qos0, hasMore } of this.#backlogs.values()) {
        if (hasMore && numbered.length === 0) return;
        oldest = older(older(oldest, numbered), qos0);
      }
      if (oldest === undefined) return;
      this.#progressAtMs = context.clock.monotonicMs();
      this.#deliver(oldest);
    }
  }

  #deliver(items: Fifo<Item>): void {
    const { peer, forwarded, receivedAtMs } = this.#shift(items);
    const waitedMs = Math.floor(this.#table.context.clock.monotonicMs() - receivedAtMs);
    try {
      peer.inbox.receive({ ...forwarded, ageMs: forwarded.ageMs + waitedMs });
    } catch (error) {
      peer.link?.close(causeText(error));
    }
    if (!peer.inbox.isOpen) this.forget(peer);
  }

  #shift(items: Fifo<Item>): Item {
    const item = items.shift();
    this.bytes -= itemBytes + item.forwarded.packets.length;
    return item;
  }
}

/** The list whose first message is older; undefined if neither has a message. */
function older(one: Fifo<Item> | undefined, other: Fifo<Item>): Fifo<Item> | undefined {
  if (other.length === 0) return one;
  return one === undefined || other.at(0)!.timeUs < one.at(0)!.timeUs ? other : one;
}
