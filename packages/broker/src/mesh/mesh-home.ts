/** Makes a broker one home of a mesh: builds the parts, follows the share map, starts and stops. */

import { EngineError } from '@godwit/storage';
import type { ByteStream } from '@godwit/transport';
import type { OtherHomes } from '../routing/other-homes.ts';
import type { RouterObserver } from '../routing/router.ts';
import type { Mesh, MeshOptions, MeshService, MeshStatus } from '../shares/mesh-types.ts';
import {
  checkShareMap,
  type ShareMap,
  type ShareMove,
  sharesOf,
  withMove,
} from '../shares/share-map.ts';
import { KeptCopies } from './group-copies/kept-copies.ts';
import { OpenCopies } from './group-copies/open-copies.ts';
import { HomeRouting } from './home-routing.ts';
import { ShareMover } from './moves/share-mover.ts';
import { ShareTransit, type TransitHandlers } from './moves/share-transit.ts';
import { WillTransfer } from './moves/will-transfer.ts';
import { Arrivals } from './order/arrivals.ts';
import { BacklogMerge } from './order/backlog-merge.ts';
import { RetainedOrder } from './order/retained-order.ts';
import { StartPause } from './order/start-pause.ts';
import { type MeshContext, meshSettings } from './peers/mesh-context.ts';
import { PageTurns } from './peers/page-turns.ts';
import { PeerTable } from './peers/peer-table.ts';
import { Requests } from './peers/requests.ts';
import { RetainedPages } from './search/retained-pages.ts';
import { RetainedSearches } from './search/retained-search.ts';
import { Barriers } from './traffic/barriers.ts';
import { Forwarder } from './traffic/forwarder.ts';
import { LocalInterest } from './traffic/local-interest.ts';
import { NoRoom } from './traffic/no-room.ts';
import { PeerDelivery } from './traffic/peer-delivery.ts';
import { PeerLinks } from './traffic/peer-links.ts';
import { PlannedStops } from './traffic/planned-stops.ts';
import { RemoteRetainedRoom } from './traffic/remote-retained-room.ts';
import { causeText } from './wire/cause-text.ts';

export interface HomeHandlers extends TransitHandlers {
  /** A peer's message has become the retained message of this topic. */
  onKept(topic: string): void;
}

/** How long a stopping home waits for its peers to take its last messages. */
const drainMaxMs = 1000;
/** A new home has this record until it has copied the users and rules. */
const newHomeRecord = 'new';

export class MeshHome implements Mesh {
  readonly self: string;
  /** Paces the pages of streams for other homes. */
  readonly streamPages: PageTurns;
  readonly #table: PeerTable;
  readonly #requests: Requests;
  readonly #barriers: Barriers;
  readonly #links: PeerLinks;
  readonly #stops: PlannedStops;
  readonly #transit: ShareTransit;
  readonly #mover: ShareMover;
  readonly #routing: HomeRouting;
  readonly #arrivals: Arrivals;
  readonly #merge: BacklogMerge;
  readonly #startPause: StartPause;
  readonly #order: RetainedOrder;
  readonly #listeners = new Set<() => void>();
  #discardLeftovers: () => void = () => {};
  #settingsCopied: Promise<void> | null = null;
  #isRunning = false;
  #isPolling = false;
  #isNotifying = false;
  #pausedMs = 0;
  #pausedAtMs = 0;
  #lastFault = '';

  constructor(
    context: MeshContext,
    options: MeshOptions,
    strictOrder: boolean,
    handlers: HomeHandlers,
  ) {
    const table = new PeerTable(context, meshSettings(options, strictOrder), {
      deliver: (from, forwarded) => peerDelivery.deliver(from, forwarded),
      onAdded: peer => {
        this.#links.add(peer);
        if (this.#isRunning && this.map.homes[0] === this.self) forwarder.sendBridgeStates(peer);
      },
      onRemoved: peer => this.#links.remove(peer),
      onLease: () => this.#notify(),
    });
    const local = new LocalInterest(table);
    const requests = new Requests(table);
    const barriers = new Barriers(table, local, requests);
    const noRoom = new NoRoom(table, local, barriers);
    const caughtUp = (asker: string): Promise<unknown> | null =>
      barriers.catchingUp ?? this.#merge.caughtUp(asker);
    const pages = new RetainedPages(table, requests, caughtUp);
    const searches = new RetainedSearches(table, pages, barriers);
    const keptCopies = new KeptCopies(table, requests);
    const openCopies = new OpenCopies(table, requests, keptCopies);
    const order = new RetainedOrder(table, requests, searches);
    const forwarder: Forwarder = new Forwarder(table);
    const peerDelivery: PeerDelivery = new PeerDelivery(
      table,
      local,
      noRoom,
      forwarder,
      openCopies,
      order,
      handlers,
    );
    this.self = options.self;
    this.streamPages = new PageTurns(table);
    this.#table = table;
    this.#requests = requests;
    this.#barriers = barriers;
    this.#order = order;
    this.#arrivals = new Arrivals(table, requests);
    this.#merge = new BacklogMerge(table, requests);
    this.#startPause = new StartPause(table, this.#merge, () => this.#routing.releaseHeld());
    context.memory.addBuffer('peers', () => order.bytes + this.#merge.bytes);
    this.#stops = new PlannedStops(table, requests);
    this.#links = new PeerLinks(table, local, requests, keptCopies, this.#merge, {
      onMap: map => this.#adopt(map),
      onStranger: () => this.#poll(),
      onLinked: () => noRoom.onLinked(),
      onUnlinked: ({ name }) => pages.onUnlinked(name),
    });
    this.#transit = new ShareTransit(table, requests, barriers.filtersKnown, handlers);
    this.#mover = this.#newMover(handlers);
    const room = new RemoteRetainedRoom(table, requests);
    this.#routing = new HomeRouting(
      table,
      forwarder,
      barriers,
      searches,
      openCopies,
      room,
      this.#arrivals,
      order,
      this.#startPause,
    );
    context.router.observer = observerOf(local, forwarder);
  }

  #newMover({ publishWill }: HomeHandlers): ShareMover {
    const [table, requests, { wills, repeats }] = [this.#table, this.#requests, this.#order];
    const transfer = new WillTransfer(table, requests, wills, publishWill);
    return new ShareMover(table, requests, this.#transit, transfer, repeats, next =>
      this.#replace(next),
    );
  }

  /** The mesh as the rest of the broker sees it. */
  get others(): OtherHomes {
    return this.#routing;
  }

  get map(): ShareMap {
    return this.#table.map;
  }

  get lacksSettings(): boolean {
    return this.#transit.lacksSettings;
  }

  expectSettings(copied: Promise<void>): void {
    this.#settingsCopied = copied;
  }

  /** Reads the map and opens the peers' queues. It runs after recovery, before wills are loaded. */
  async restore(): Promise<void> {
    const table = this.#table;
    const { store } = table.settings;
    let map = checkShareMap(await store.read());
    // This home has forgotten its part in the move, so the move must not complete any more.
    while (map.move !== null) {
      await store.replace(withMove(map, null));
      map = checkShareMap(await store.read());
    }
    if (!map.homes.includes(this.self)) {
      throw new RangeError(
        `mesh.self: the share map has no home ${this.self}, only ${map.homes.join(', ')}`,
      );
    }
    table.records.restore();
    table.setMap(map);
    this.#discardLeftovers = await this.#transit.findLeftovers();
    await this.#markIfNew();
    await table.reconcile().catch(error => {
      // On a full disk a new home is added later. It gets no shares before that.
      if (!(error instanceof EngineError && error.code === 'full' && table.hasAllOwners))
        throw error;
    });
  }

  start(): void {
    if (this.#table.timers.isStopped) return;
    this.#isRunning = true;
    this.#discardLeftovers();
    this.#discardLeftovers = () => {};
    this.#table.open();
    this.#barriers.start();
    void this.#merge
      .run()
      .then(() => this.#order.wills.discard())
      .then(() => this.#startPause.end());
    this.#links.start();
    this.#routing.releaseHeld();
    this.#tick();
  }

  /** Gives the peers a moment to take the last messages, such as wills, and then stops. */
  async close(): Promise<void> {
    const table = this.#table;
    const { peers, undecided, timers } = table;
    if (this.#isRunning) {
      this.#startPause.end();
      await this.#stops.announce();
    }
    const open = peers.size === 0 ? [undecided] : [...peers.values()].filter(peer => peer.isKnown);
    const drained = open.map(async peer => {
      while (peer?.queue.length && (peer.isKnown || peer === undecided) && !timers.isStopped) {
        await Promise.race([peer.queue.drained(), table.changed.next()]);
      }
    });
    if (this.#isRunning) {
      await timers.atMost(
        drainMaxMs,
        Promise.all([...drained, this.#transit.cleaned, this.#order.finish()]).then(() =>
          table.reconcile(),
        ),
      );
    }
    this.stop();
  }

  stop(): void {
    this.#isRunning = false;
    this.#table.timers.stop();
    this.#links.stop();
    this.#requests.onUnlinked(this.self);
    this.#table.update();
    this.#arrivals.advance();
  }

  accept(stream: ByteStream): void {
    this.#links.accept(stream);
  }

  serves(clientId: string): boolean {
    return this.#table.serves(clientId);
  }

  async refresh(): Promise<void> {
    try {
      const map = await this.#table.settings.store.read();
      if (map.version > this.map.version) this.#adopt(checkShareMap(map));
    } catch (error) {
      this.#warn(`the share map cannot be read: ${causeText(error)}`);
    }
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  async whenLinked(): Promise<void> {
    const table = this.#table;
    while (!table.timers.isStopped && !(this.#isRunning && table.isComplete))
      await table.changed.next();
  }

  serve(service: string, answer: MeshService): void {
    if (service.startsWith('$')) throw new RangeError('service: names with $ are reserved');
    this.#requests.serve(service, answer);
  }

  /**
   * Like {@link serve}, for a service of the broker itself. Its name begins with `$`, and its
   * answers may have any size.
   */
  serveOwn(service: string, answer: MeshService): void {
    this.#requests.serve(service, answer);
  }

  ask(home: string, service: string, body: Uint8Array, timeoutMs = 10_000): Promise<Uint8Array> {
    return this.#requests.ask(home, service, body, timeoutMs);
  }

  status(): MeshStatus {
    const { self, map } = this;
    const { plan, completed, aborted } = this.#mover;
    return {
      self,
      mapVersion: map.version,
      shares: sharesOf(map, self).length,
      sharesToMove: plan.reduce((sum, { shares }) => sum + shares.length, 0),
      movesCompleted: completed,
      movesAborted: aborted,
      pausedMs: Math.round(this.#pausedMs),
      peers: Array.from(this.#table.peers.values(), peer => ({
        name: peer.name,
        isLinked: peer.isKnown,
        filters: this.#links.filtersOf(peer),
        queuedMessages: peer.queue.length,
        queuedBytes: peer.queue.bytes,
        ...peer.counters,
      })),
    };
  }

  /** A home without any record starts for the first time. */
  async #markIfNew(): Promise<void> {
    const table = this.#table;
    const names = table.records.names('');
    const isNew = names.length === 0 || names.includes(newHomeRecord);
    if (this.#settingsCopied === null || !isNew) return;
    this.#transit.lacksSettings = true;
    await table.records.open(newHomeRecord);
    void this.#settingsCopied.then(() => {
      this.#transit.lacksSettings = false;
      if (!table.timers.isStopped) table.records.remove(newHomeRecord);
    });
  }

  #adopt(map: ShareMap): void {
    if (!this.#isRunning || map.version <= this.map.version) return;
    const nowMs = this.#table.context.clock.monotonicMs();
    const { move } = this.map;
    if (move?.isPaused) this.#pausedMs += nowMs - this.#pausedAtMs;
    this.#pausedAtMs = nowMs;
    this.#table.setMap(map);
    if (move?.isPaused) void this.#endPause(move);
    this.#transit.onMap();
    this.#routing.releaseHeld();
    this.#reconcile();
    this.#notify();
  }

  /** The filters of a move's deleted copy must be gone first, or they count as a subscriber with room. */
  async #endPause({ from, to }: ShareMove): Promise<void> {
    this.#table.prolongPause(1);
    await this.#barriers.filtersReceived([from, to]);
    this.#table.prolongPause(-1);
    if (this.#isRunning) this.#routing.releaseHeld();
  }

  async #replace(next: ShareMap): Promise<boolean> {
    const isStored = await this.#table.settings.store.replace(next);
    if (isStored) this.#adopt(next);
    else await this.refresh();
    return isStored;
  }

  #tick(): void {
    const table = this.#table;
    table.timers.after(table.settings.leaseMs / 3, () => this.#tick());
    table.update();
    this.#links.tick();
    this.#order.tick();
    this.#arrivals.tick();
    // A queue whose read from the disk has failed tries again.
    for (const { queue } of table.peers.values()) if (queue.length > 0) queue.flush();
    this.#poll();
    const isAlone = table.peers.size === 0 && table.undecided !== null;
    if (isAlone || table.peers.size !== this.map.homes.length - 1) this.#reconcile();
    this.#mover.check();
  }

  #poll(): void {
    if (this.#isPolling) return;
    this.#isPolling = true;
    const { timers, settings } = this.#table;
    void timers.atMost(settings.leaseMs, this.refresh()).then(() => {
      this.#isPolling = false;
    });
  }

  #reconcile(): void {
    this.#table
      .reconcile()
      .catch(error => this.#warn(`a peer cannot be added: ${causeText(error)}`));
  }

  #warn(fault: string): void {
    if (this.#isRunning && fault !== this.#lastFault) this.#table.settings.onWarning(fault);
    this.#lastFault = fault;
  }

  /** Deferred, because a lease can end while a message is being routed. */
  #notify(): void {
    if (this.#isNotifying) return;
    this.#isNotifying = true;
    this.#table.context.clock.defer(() => {
      this.#isNotifying = false;
      if (!this.#isRunning) return;
      this.#arrivals.advance();
      this.#merge.onLease();
      this.#mover.check();
      for (const listener of this.#listeners) listener();
    });
  }
}

function observerOf(local: LocalInterest, forwarder: Forwarder): RouterObserver {
  return {
    count: (subscription, change) => local.count(subscription, change),
    redeliver: (message, share, from) => forwarder.redeliver(message, share, from),
  };
}
