/** Keeps one link to each peer: dials, greets, renews leases, and hands each frame to its part. */

import type { ByteStream } from '@godwit/transport';
import { ConfirmedStream } from '../../connection/confirmed-stream.ts';
import { readUint48 } from '../../format/numbers.ts';
import { checkShareMap, homesMax, type ShareMap } from '../../shares/share-map.ts';
import type { KeptCopies } from '../group-copies/kept-copies.ts';
import type { BacklogMerge } from '../order/backlog-merge.ts';
import type { Peer } from '../peers/peer.ts';
import type { PeerTable } from '../peers/peer-table.ts';
import type { Requests } from '../peers/requests.ts';
import type { FilterRow, MemberRow } from '../wire/announcements.ts';
import { causeText } from '../wire/cause-text.ts';
import { FrameStream } from '../wire/frame-stream.ts';
import {
  demand,
  isCount,
  Kind,
  Lane,
  type LaneNumbers,
  meshProtocol,
  readForwarded,
  readParcel,
  textOf,
} from '../wire/frames.ts';
import { HashedFilters } from './hashed-filters.ts';
import { type LocalInterest, rowsPerFrame } from './local-interest.ts';
import { RemoteInterest } from './remote-interest.ts';

export interface LinkHandlers {
  onMap(map: ShareMap): void;
  /** A home has dialled that this home's map lacks. */
  onStranger(): void;
  onLinked(): void;
  onUnlinked(peer: Peer): void;
}

interface Hello {
  readonly protocol: number;
  readonly from: string;
  readonly to: string;
  readonly leaseMs: number;
}

/** Ticks of silence that end a link. A lease lasts three ticks. */
const silentTicksMax = 9;
const redialMinMs = 25;
const redialMaxMs = 500;

export class PeerLinks {
  readonly #table: PeerTable;
  readonly #local: LocalInterest;
  readonly #requests: Requests;
  readonly #copies: KeptCopies;
  readonly #merge: BacklogMerge;
  readonly #handlers: LinkHandlers;
  readonly #interests = new Map<Peer, RemoteInterest>();
  readonly #hashed: HashedFilters;
  /** All open streams, including those that wait for their hello. */
  readonly #streams = new Set<FrameStream>();
  /** The last warning about each home, which is not repeated. */
  readonly #warnings = new Map<string, string>();
  #isRunning = false;

  constructor(
    table: PeerTable,
    local: LocalInterest,
    requests: Requests,
    copies: KeptCopies,
    merge: BacklogMerge,
    handlers: LinkHandlers,
  ) {
    this.#merge = merge;
    this.#copies = copies;
    this.#table = table;
    this.#local = local;
    this.#requests = requests;
    this.#handlers = handlers;
    this.#hashed = new HashedFilters(table.context.router.hashSeed);
    table.context.router.otherFilters = this.#hashed;
  }

  start(): void {
    this.#isRunning = true;
    for (const peer of this.#interests.keys()) void this.#dial(peer, redialMinMs);
  }

  stop(): void {
    this.#isRunning = false;
    for (const link of this.#streams) link.close('');
  }

  add(peer: Peer): void {
    this.#interests.set(
      peer,
      new RemoteInterest(this.#table.context, peer, this.#copies, this.#hashed),
    );
    void this.#dial(peer, redialMinMs);
  }

  remove(peer: Peer): void {
    this.#interests.get(peer)!.reset();
    this.#interests.get(peer)!.dropUnconfirmed();
    this.#interests.delete(peer);
    peer.link?.close('');
  }

  filtersOf(peer: Peer): number {
    return this.#interests.get(peer)!.size;
  }

  accept(stream: ByteStream): void {
    if (this.#isRunning && this.#streams.size < 4 * homesMax) this.#open(stream, null, () => {});
    else stream.destroy();
  }

  /** Asks for new leases and closes silent streams. */
  tick(): void {
    for (const link of this.#streams) {
      link.silentTicks += 1;
      if (link.silentTicks > silentTicksMax) link.close('it has been silent for too long');
    }
    this.#table.broadcast(Kind.ping, this.#table.context.clock.monotonicMs());
  }

  async #dial(peer: Peer, delayMs: number): Promise<void> {
    const { settings, timers } = this.#table;
    const isWanted = (): boolean => this.#isRunning && this.#interests.has(peer);
    if (!isWanted() || peer.name < settings.self) return;
    const redial = (wasLinked: boolean): void => {
      const nextMs = wasLinked ? redialMinMs : delayMs;
      timers.after(nextMs, () => void this.#dial(peer, Math.min(redialMaxMs, 2 * nextMs)));
    };
    try {
      const stream = await settings.dial(peer.name);
      if (isWanted()) this.#open(stream, peer, redial);
      else stream.destroy();
    } catch (error) {
      if (delayMs === redialMaxMs) this.#warn(peer, causeText(error));
      redial(false);
    }
  }

  #open(stream: ByteStream, dialled: Peer | null, onClose: (wasLinked: boolean) => void): void {
    const { durability, clock, flusher } = this.#table.context;
    const engine = durability?.engine;
    // A home that was replaced unnoticed must neither give leases nor confirm messages.
    const input = engine?.confirm === undefined ? stream : new ConfirmedStream(stream, engine);
    let peer: Peer | null = null;
    const link: FrameStream = new FrameStream(input, clock, this.#table.time, flusher, {
      onFrame: (kind, body) => {
        this.#table.context.memory.received(body.length);
        if (peer !== null) return this.#onFrame(peer, link, kind, body);
        demand(kind === Kind.hello, 'kind');
        peer = this.#identify(readParcel<Hello>(body)[0], dialled);
        if (peer === null) return link.close('');
        if (dialled === null) this.#greet(link, peer);
        return this.#link(peer, link);
      },
      onHurry: () => engine?.accepts.skipPace?.(),
      onClose: cause => {
        this.#streams.delete(link);
        if (cause !== '') this.#warn(peer ?? dialled, cause);
        if (peer?.link === link) this.#unlink(peer);
        onClose(peer !== null);
      },
    });
    this.#streams.add(link);
    link.open();
    if (dialled !== null) this.#greet(link, dialled);
  }

  #warn(peer: Peer | null, cause: string): void {
    const home = peer === null ? 'another home' : `home ${peer.name}`;
    if (!this.#isRunning || this.#warnings.get(home) === cause) return;
    this.#warnings.set(home, cause);
    this.#table.settings.onLinkWarning(`no link to ${home}: ${cause}`);
  }

  #greet(link: FrameStream, { name }: Peer): void {
    const { self, leaseMs } = this.#table.settings;
    link.send(Kind.hello, {
      protocol: meshProtocol,
      from: self,
      to: name,
      leaseMs,
    } satisfies Hello);
  }

  #identify(hello: Hello, dialled: Peer | null): Peer | null {
    const { self, leaseMs } = this.#table.settings;
    const from = dialled?.name ?? hello.from;
    for (const [field, value] of Object.entries({
      protocol: meshProtocol,
      from,
      to: self,
      leaseMs,
    })) {
      const found = hello[field as keyof Hello];
      if (found !== value) throw new RangeError(`its hello has ${field} = ${found}, not ${value}`);
    }
    const peer = this.#table.peers.get(from) ?? null;
    if (peer === null) this.#handlers.onStranger();
    return peer;
  }

  #link(peer: Peer, link: FrameStream): void {
    const { map, context } = this.#table;
    peer.link?.close('');
    this.#warnings.delete(`home ${peer.name}`);
    this.#interests.get(peer)!.reset();
    link.counters = peer.counters;
    link.send(Kind.map, map.version, [Buffer.from(JSON.stringify(map))]);
    this.#handlers.onLinked();
    this.#local.sendAll(link);
    link.send(Kind.resume, peer.queue.sent);
    link.send(Kind.ping, context.clock.monotonicMs());
    peer.link = link;
    this.#table.changed.fire();
  }

  #unlink(peer: Peer): void {
    if (peer.held === null) peer.awaySinceUs = peer.link!.heardAtUs || this.#table.time.nowUs();
    peer.link = null;
    peer.leaseUntilMs = Number.NEGATIVE_INFINITY;
    peer.counters.linksLost += 1;
    peer.queue.suspend();
    peer.inbox.suspend();
    this.#merge.forget(peer);
    this.#table.update();
    this.#requests.onUnlinked(peer.name);
    this.#copies.onUnlinked(peer);
    this.#handlers.onUnlinked(peer);
  }

  #onFrame(peer: Peer, link: FrameStream, kind: number, body: Uint8Array): void {
    switch (kind) {
      case Kind.direct4:
      case Kind.direct5: {
        const withProperties = kind === Kind.direct5;
        this.#merge.receive(peer, {
          lane: Lane.none,
          number: 0,
          ageMs: link.delayMs,
          envelope: null,
          withProperties,
          packets: body,
        });
        break;
      }
      case Kind.forwarded:
        this.#merge.receive(peer, readForwarded(body, link.delayMs));
        break;
      case Kind.confirm:
        demand(body.length === 12, 'confirmation');
        peer.queue.confirm({ stored: readUint48(body, 0), memory: readUint48(body, 6) });
        break;
      case Kind.request:
        this.#requests.onRequest(peer.name, link, body);
        break;
      case Kind.answer:
        this.#requests.onAnswer(peer.name, body);
        break;
      case Kind.map: {
        const [version, [json]] = readParcel<number>(body);
        if (version > this.#table.map.version)
          this.#handlers.onMap(checkShareMap(JSON.parse(textOf(json))));
        break;
      }
      default:
        this.#onControl(peer, link, kind, readParcel(body)[0]);
    }
  }

  #onControl(peer: Peer, link: FrameStream, kind: number, head: unknown): void {
    const { context, settings, lateGroups } = this.#table;
    switch (kind) {
      case Kind.ping:
        // The pong promises that the peer has all filters up to now.
        this.#local.flush();
        peer.grantedAtMs = context.clock.monotonicMs();
        link.send(Kind.pong, head);
        break;
      case Kind.pong:
        demand(typeof head === 'number' && head <= context.clock.monotonicMs(), 'time');
        peer.leaseUntilMs = head + settings.leaseMs;
        this.#interests.get(peer)!.dropUnconfirmed();
        // Only now is it certain that the peer has learned whether the numbers begin afresh.
        if (peer.queue.isSuspended) peer.queue.resume(link);
        if (!peer.isKnown) this.#table.update();
        break;
      case Kind.resume:
        this.#merge.forget(peer);
        resumeInbox(peer, link, head as LaneNumbers);
        break;
      case Kind.rewind:
        link.send(Kind.resume, peer.queue.resume(link));
        break;
      case Kind.filters:
        for (const row of head as FilterRow[]) this.#interests.get(peer)!.setFilter(row);
        // A new link brings all filters of a fleet, which take seconds to learn.
        if ((head as FilterRow[]).length >= rowsPerFrame) link.rest();
        break;
      case Kind.members:
        for (const row of head as MemberRow[]) {
          this.#interests.get(peer)!.setMember(row);
          const [, , , filter] = row;
          if (!peer.isKnown && filter !== undefined) lateGroups.add(filter);
        }
        break;
      case Kind.retainedFull:
        demand(Array.isArray(head), 'list of accounts');
        peer.fullAccounts = head;
        break;
      default:
        demand(false, 'kind');
    }
  }
}

function resumeInbox({ inbox }: Peer, link: FrameStream, sent: LaneNumbers): void {
  demand(isCount(sent.stored) && isCount(sent.memory), 'position');
  const rewind = (): void => link.send(Kind.rewind, null);
  inbox.resume({ confirm: position => link.confirm(position), rewind }, sent);
}
