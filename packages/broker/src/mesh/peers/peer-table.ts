/** A home's view of its mesh: the share map, the peers, and which of them it knows the filters of. */

import { Serializer } from '@godwit/runtime';
import { isLocalTopic } from '../../routing/reserved-topic.ts';
import { homeOf, type ShareMap, shareOf } from '../../shares/share-map.ts';
import { type ForwardedMessage, Kind } from '../wire/frames.ts';
import { MeshClock } from '../wire/mesh-clock.ts';
import { HomeRecords } from './home-records.ts';
import type { MeshContext, MeshSettings } from './mesh-context.ts';
import { Peer, type Routing } from './peer.ts';
import { PeerInbox } from './peer-inbox.ts';
import { PeerQueue } from './peer-queue.ts';
import { Signal, Timers } from './waiting.ts';

export interface TableHandlers {
  deliver(from: Peer, forwarded: ForwardedMessage): Promise<void> | undefined;
  onAdded(peer: Peer): void;
  onRemoved(peer: Peer): void;
  /** A lease has begun or ended. */
  onLease(): void;
}

const recordPrefix = 'home/';

export class PeerTable {
  readonly context: MeshContext;
  readonly settings: MeshSettings;
  readonly timers: Timers;
  readonly time: MeshClock;
  readonly records: HomeRecords;
  /** Fires when the map, a link, a lease or the room in a queue changes. */
  readonly changed: Signal = new Signal();
  readonly routing: Routing = {
    addressed: [],
    isLocalOnly: false,
    hasWaited: false,
    timeUs: 0,
    parts: undefined,
  };
  readonly peers: Map<string, Peer> = new Map();
  /** The groups that peers have announced while this home had no lease from them. */
  readonly lateGroups: Set<string> = new Set();
  /** Version 0 stands in until the store is read. */
  map: ShareMap = { version: 0, homes: [], leaving: [], owners: [], move: null };
  /** Counts the changes of `map.owners`. */
  ownerChanges = 0;
  /** This home's queue to itself, for messages whose group it cannot choose yet; null if alone. */
  undecided: Peer | null = null;
  /** The peers that have shares and may have filters that this home lacks. */
  unknown: readonly Peer[] = [];
  hasFullQueue = false;
  /** QoS 1, QoS 2 and retained messages must wait. */
  isPaused = true;
  /** This home's own publishers wait, so that they do not overtake the peers' backlogs. */
  isStarting = false;
  /** This home has promised to queue nothing for its peers until the current move ends. */
  isQuiet = false;
  readonly #handlers: TableHandlers;
  #owning: ReadonlySet<string> = new Set();
  #firstLeaseEndMs = Number.POSITIVE_INFINITY;
  #isDeciding = false;
  #isOpen = false;
  /** The number of ended moves whose pause lasts until both homes' filters have arrived. */
  #prolongations = 0;
  readonly #reconciles = new Serializer();

  constructor(context: MeshContext, settings: MeshSettings, handlers: TableHandlers) {
    this.context = context;
    this.settings = settings;
    this.timers = new Timers(context.clock);
    this.time = new MeshClock(context.clock);
    this.records = new HomeRecords(context);
    this.#handlers = handlers;
    context.memory.addBuffer('peers', () =>
      this.peers
        .values()
        .reduce((sum, { queue, held }) => sum + queue.memoryBytes + (held?.bytes ?? 0), 0),
    );
  }

  /** This home's steady time minus that of a linked home. */
  leadOver(home: string): number {
    if (home === this.settings.self) return 0;
    const link = this.peers.get(home)?.link;
    if (!link) throw new Error(`home ${home} is not linked`);
    return Math.ceil(link.leadMs);
  }

  owns(key: string): boolean {
    return homeOf(this.map, key) === this.settings.self;
  }

  serves(clientId: string): boolean {
    return this.owns(clientId) && !this.map.move?.shares.includes(shareOf(clientId));
  }

  /** The peer that keeps a topic's retained message; undefined if this home does. */
  retainingPeer(topic: string): Peer | undefined {
    return isLocalTopic(topic) ? undefined : this.peers.get(homeOf(this.map, topic));
  }

  /** The names of the peers that this home has a lease from. */
  get linked(): string[] {
    return [...this.peers.values()].filter(peer => peer.isKnown).map(peer => peer.name);
  }

  /** This home has a lease from every other home. */
  get isComplete(): boolean {
    const { self } = this.settings;
    return this.map.homes.every(name => name === self || this.peers.get(name)?.isKnown);
  }

  /** Every other home that has shares is a peer. */
  get hasAllOwners(): boolean {
    return [...this.#owning].every(name => name === this.settings.self || this.peers.has(name));
  }

  /** Takes over a newer map. Each peer gets it before any frame that depends on it. */
  setMap(map: ShareMap): void {
    if (map.owners.some((owner, share) => owner !== this.map.owners[share])) this.ownerChanges += 1;
    this.map = map;
    this.#owning = new Set(map.owners.map(index => map.homes[index]));
    this.#updatePause();
    this.isQuiet = false;
    this.broadcast(Kind.map, map.version, [Buffer.from(JSON.stringify(map))]);
    this.update();
  }

  /** Lets messages flow, once the recovered data matches the map. */
  open(): void {
    this.#isOpen = true;
    this.isStarting = this.peers.size > 0;
    this.setMap(this.map);
  }

  /** Lets this home's own publishers go on. */
  endStart(): void {
    this.isStarting = false;
    this.#updatePause();
    this.changed.fire();
  }

  /** Keeps publishers waiting after a move, from a call with 1 until a call with -1. */
  prolongPause(change: 1 | -1): void {
    this.#prolongations += change;
    this.#updatePause();
    this.changed.fire();
  }

  #updatePause(): void {
    const { move, homes } = this.map;
    const isServing = this.#isOpen && !this.isStarting && homes.includes(this.settings.self);
    this.isPaused = !isServing || move?.isPaused === true || this.#prolongations > 0;
  }

  broadcast(kind: Kind, head: unknown, blocks?: readonly Uint8Array[]): void {
    for (const { link } of this.peers.values()) link?.send(kind, head, blocks);
  }

  /** Reads the clock instead of trusting a timer, because the process may have been frozen. */
  checkLeases(): void {
    if (this.context.clock.monotonicMs() >= this.#firstLeaseEndMs) this.update();
  }

  /** Recomputes everything that depends on leases and queues. */
  update(): void {
    const nowMs = this.context.clock.monotonicMs();
    const peers = [...this.peers.values()];
    this.#firstLeaseEndMs = Number.POSITIVE_INFINITY;
    for (const peer of peers) {
      const isKnown = nowMs < peer.leaseUntilMs;
      if (isKnown !== peer.isKnown) this.#handlers.onLease();
      if (peer.isKnown && !isKnown && peer.link !== null) this.context.metrics.orderTimeouts += 1;
      peer.isKnown = isKnown;
      if (isKnown) this.#firstLeaseEndMs = Math.min(this.#firstLeaseEndMs, peer.leaseUntilMs);
    }
    this.unknown = peers.filter(({ isKnown, name }) => !isKnown && this.#owning.has(name));
    this.hasFullQueue = [...peers, this.undecided].some(peer => peer?.queue.isFull);
    this.#decide(
      this.#isOpen && this.unknown.length === 0 && !this.isQuiet && !this.timers.isStopped,
    );
    this.changed.fire();
  }

  /** Starts or stops feeding the undecided messages back into this home. */
  #decide(isPossible: boolean): void {
    if (this.undecided === null) return;
    const { queue, inbox } = this.undecided;
    if (isPossible && queue.length === 0) this.lateGroups.clear();
    if (isPossible === this.#isDeciding) return;
    this.#isDeciding = isPossible;
    const rewind = (): void => {
      if (!this.#isDeciding) return;
      const sent = queue.resume({
        sendForwarded: forwarded => inbox.receive(forwarded),
        flush() {},
      });
      inbox.resume({ confirm: position => queue.confirm(position), rewind }, sent);
    };
    if (isPossible) rewind();
    else queue.suspend();
  }

  /** Adds and removes peers until they match the map. Rejects with `EngineError`. */
  reconcile(): Promise<void> {
    return this.#reconciles.run(() => this.#reconcile());
  }

  async #reconcile(): Promise<void> {
    if (this.timers.isStopped) return;
    const { self } = this.settings;
    const { homes } = this.map;
    const others = homes.includes(self) ? homes.filter(name => name !== self) : [];
    const stored = this.records.names(recordPrefix).map(name => name.slice(recordPrefix.length));
    const missing = others.filter(name => !this.peers.has(name));
    const needsOwnQueue = others.length > 0 || stored.includes(self);
    const undecided = this.undecided ?? (needsOwnQueue ? await this.#open(self) : null);
    const opened = await Promise.allSettled(missing.map(name => this.#open(name)));
    this.undecided = undecided;
    for (const { value: peer } of opened.filter(one => one.status === 'fulfilled')) {
      this.peers.set(peer.name, peer);
      this.#handlers.onAdded(peer);
    }
    for (const name of new Set([...this.peers.keys(), ...stored])) {
      if (name !== self && !others.includes(name)) this.#remove(name);
    }
    if (others.length === 0 && undecided?.queue.length === 0) {
      this.#decide(false);
      this.undecided = null;
      this.records.remove(recordPrefix + self);
    }
    this.update();
    for (const one of opened) if (one.status === 'rejected') throw one.reason;
  }

  async #open(name: string): Promise<Peer> {
    const { context, routing, settings } = this;
    const durable = await this.records.open(recordPrefix + name);
    const queue = new PeerQueue(context, durable, settings.queueBytesMax, () => this.update());
    const inbox = new PeerInbox(context, durable, forwarded =>
      this.#handlers.deliver(peer, forwarded),
    );
    const peer: Peer = new Peer(context, { name, durable, queue, inbox, routing });
    return peer;
  }

  #remove(name: string): void {
    const peer = this.peers.get(name);
    if (peer !== undefined) {
      this.peers.delete(name);
      this.#handlers.onRemoved(peer);
      peer.queue.discard();
    }
    this.records.remove(recordPrefix + name);
  }
}
