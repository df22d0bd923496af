/** Tells the peers about this home's filters, group members and full queues. */

import type { Message } from '../../message/message.ts';
import { isHomesOwn } from '../../routing/reserved-topic.ts';
import { splitFilter } from '../../routing/split-filter.ts';
import type { Member, Subscription } from '../../routing/subscription.ts';
import { Session } from '../../session/session.ts';
import type { PeerTable } from '../peers/peer-table.ts';
import { type FilterRow, Flag, jobRoomShift, type MemberRow } from '../wire/announcements.ts';
import type { FrameStream } from '../wire/frame-stream.ts';
import { Kind } from '../wire/frames.ts';

interface FilterState {
  subscriptions: number;
  /** The subscriptions whose messages must be stored on their way. */
  stored: number;
  /** The subscriptions whose full queue refuses publishers. */
  full: number;
  /** The subscriptions that had no room for a message which no other on this home took. */
  noRoom: number;
  /** The flags that the peers have. */
  told: number;
}

interface MemberState {
  readonly number: number;
  /** The flags and the load that the peers have. The load is -1 if they may have different ones. */
  flags: number;
  load: number;
  /** The connection and the receive filter with which the member has refused a message. */
  refusedWith?: Pick<Session, 'outlet' | 'receives'>;
}

/** How often group members and full queues are looked at. */
const pollMs = 50;
/** A worker's room is repeated after this many polls: a peer also counts the messages that its disk refused. */
const repeatPolls = 40;
/** Upper bound on the room that a member reports, so that its flags stay a small integer. */
const jobRoomMax = 65_535;
/** The room of a member whose home has a backlog. It is above 0, so no other backlog starves. */
const busyRoomMax = 4;
export const rowsPerFrame = 1000;
/** All announced filters with a single stored subscription share this state, as most of a fleet's do. */
const singleState: Readonly<FilterState> = {
  subscriptions: 1,
  stored: 1,
  full: 0,
  noRoom: 0,
  told: Flag.present | Flag.stored,
};

export class LocalInterest {
  /** Counts the announcements that a SUBACK has to wait for. */
  additions = 0;
  readonly #table: PeerTable;
  /** By the result of {@link keyOf}. */
  readonly #filters = new Map<string, FilterState>();
  readonly #changedFilters = new Set<string>();
  /** By filter: the subscriptions whose clients are told who published each message. */
  readonly #withOrigin = new Map<string, Set<Subscription>>();
  readonly #members = new Map<Member, MemberState>();
  readonly #byNumber = new Map<number, Member>();
  readonly #changedMembers = new Set<Member>();
  /** The size of the message that did not fit, by subscription and by retained account. */
  readonly #full = new Map<Subscription, { readonly key: string; readonly size: number }>();
  readonly #fullAccounts = new Map<number, number>();
  #lastNumber = 0;
  #polls = 0;
  #isScheduled = false;
  #isPolling = false;
  #hasLinked = false;

  constructor(table: PeerTable) {
    this.#table = table;
  }

  /** Notes that a subscription has entered (1) or left (-1) the router. */
  count(subscription: Subscription, change: 1 | -1): void {
    if (subscription.receiver.isRemote || subscription.receiver.part === 'other') return;
    const { filter, share } = splitFilter(subscription.filter);
    if (isHomesOwn(filter)) return;
    this.#schedule();
    if (share !== null) {
      this.#changedMembers.add(subscription as Member);
      return;
    }
    this.#countOrigin(subscription, change);
    const key = keyOf(subscription);
    if (!this.#hasLinked && this.#isStored(subscription) && !this.#filters.has(key)) {
      // The first link gets all filters anyway, so a recovery need not list them as changes.
      this.#filters.set(key, singleState);
      this.additions += 1;
      return;
    }
    const state = this.#change(key);
    state.subscriptions += change;
    if (this.#isStored(subscription)) state.stored += change;
  }

  #countOrigin(subscription: Subscription, change: 1 | -1): void {
    const { filter, receiver } = subscription;
    const known = this.#withOrigin.get(filter);
    if (change === -1) {
      if (known?.delete(subscription) && known.size === 0) this.#withOrigin.delete(filter);
    } else if (receiver instanceof Session && receiver.outlet?.showsOrigin) {
      this.#withOrigin.set(filter, (known ?? new Set<Subscription>()).add(subscription));
    }
  }

  /** The member that a peer has chosen for a message, if it still exists. */
  chosen(filter: string, number: number): Member | undefined {
    const member = this.#byNumber.get(number);
    if (member?.filter !== filter || member.position < 0) return undefined;
    const state = this.#members.get(member)!;
    state.load = -1;
    // Until the next poll, two homes would pass a job to and fro between workers that have gone.
    if (!member.receiver.isConnected && (state.flags & Flag.connected) !== 0) this.count(member, 1);
    return member;
  }

  /** Tells the peers that a member has no right to a message, or cannot take its size. */
  reportRefusal(member: Member, message: Message): void {
    const state = this.#members.get(member)!;
    const session = member.receiver as Session;
    state.refusedWith ??= { outlet: session.outlet, receives: session.receives };
    const row = wholeRow(member, state);
    row[6] = [message.topic, session.mayReceive(message) ? message.size : 0];
    this.#table.broadcast(Kind.members, [row]);
  }

  /** Has the peers refuse publishers until the subscription's queue has room for `size` bytes. */
  reportFull(merged: Subscription, size: number): void {
    for (const subscription of merged.parts ?? [merged]) {
      if (subscription.qos === 0 || this.#full.has(subscription)) continue;
      const key = keyOf(subscription);
      this.#full.set(subscription, { key, size });
      this.#change(key).full += 1;
      this.#schedule();
    }
  }

  /** Notes that a subscription has no room any more (1), or has room again (-1). */
  countNoRoom(subscription: Subscription, change: 1 | -1): void {
    const { receiver, filter } = subscription;
    if (receiver.part !== undefined || isHomesOwn(filter)) return;
    this.#change(filter).noRoom += change;
    this.#schedule();
  }

  /** Has the peers ask about an account's retained messages until there is room for `size` bytes. */
  reportFullAccount(account: number, size: number): void {
    if (this.#fullAccounts.has(account)) return;
    this.#fullAccounts.set(account, size);
    this.#table.broadcast(Kind.retainedFull, [...this.#fullAccounts.keys()]);
    this.#schedule();
  }

  /** Sends the whole state on a new link. */
  sendAll(link: FrameStream): void {
    this.#hasLinked = true;
    this.flush();
    const filters = this.#filters.entries().map(([key, { told }]) => filterRow(key, told));
    const members = this.#members.entries().map(([member, state]) => wholeRow(member, state));
    inFrames(filters, rows => link.send(Kind.filters, rows));
    inFrames(members, rows => link.send(Kind.members, rows));
    link.send(Kind.retainedFull, [...this.#fullAccounts.keys()]);
  }

  /** Sends the changes that the peers do not have yet. */
  flush(): void {
    if (!this.#isScheduled) return;
    this.#isScheduled = false;
    inFrames(this.#filterRows(), rows => this.#table.broadcast(Kind.filters, rows));
    inFrames(this.#memberRows(), rows => this.#table.broadcast(Kind.members, rows));
    this.#keepPolling();
  }

  *#filterRows(): Generator<FilterRow> {
    for (const filter of this.#changedFilters) {
      const state = this.#filters.get(filter)!;
      const { subscriptions, stored, full, noRoom, told } = state;
      state.told = (subscriptions && Flag.present) | (stored && Flag.stored) | (full && Flag.full);
      if (noRoom > 0 && noRoom >= subscriptions) state.told |= Flag.noRoom;
      if (state.told === 0) this.#filters.delete(filter);
      else if (this.#withOrigin.has(filter)) state.told |= Flag.origin;
      else if (subscriptions === 1 && stored === 1 && full + noRoom === 0)
        this.#filters.set(filter, singleState);
      if ((state.told & ~told) !== 0) this.additions += 1;
      if (state.told !== told) yield filterRow(filter, state.told);
    }
    this.#changedFilters.clear();
  }

  *#memberRows(): Generator<MemberRow> {
    for (const member of this.#changedMembers) {
      if (!this.#members.has(member)) this.#lastNumber += 1;
      const number = this.#members.get(member)?.number ?? this.#lastNumber;
      if (member.position < 0) {
        this.#members.delete(member);
        this.#byNumber.delete(number);
        yield [number, 0, 0];
        continue;
      }
      const state = { number, flags: this.#flagsOf(member), load: this.#loadOf(member) };
      this.#members.set(member, state);
      this.#byNumber.set(number, member);
      this.additions += 1;
      yield wholeRow(member, state);
    }
    this.#changedMembers.clear();
  }

  *#loadRows(): Generator<MemberRow> {
    const { groups } = this.#table.context.router;
    this.#polls += 1;
    const isRepeatDue = this.#polls % repeatPolls === 0;
    for (const [member, state] of this.#members) {
      if (member.position < 0) continue;
      // The peers forget the refusals of a member that is announced anew.
      if (mayAcceptMore(member, state)) this.count(member, 1);
      const flags = this.#flagsOf(member);
      const load = this.#loadOf(member);
      const isLoadNews = load !== state.load && groups.get(member.filter)?.usesLoads;
      const isRepeated = isRepeatDue && flags >> jobRoomShift > 0;
      if (flags === state.flags && !isLoadNews && !isRepeated) continue;
      state.flags = flags;
      state.load = load;
      yield [state.number, flags, load];
    }
  }

  #keepPolling(): void {
    const watched = this.#members.size + this.#full.size + this.#fullAccounts.size;
    if (this.#isPolling || watched === 0) return;
    this.#isPolling = true;
    // Looking at very many members must not take a noticeable part of the time.
    this.#table.timers.after(Math.max(pollMs, watched / 100), () => {
      this.#isPolling = false;
      inFrames(this.#loadRows(), rows => this.#table.broadcast(Kind.members, rows));
      this.#reportRoom();
      this.#keepPolling();
    });
  }

  #reportRoom(): void {
    const { queueGate, retained } = this.#table.context;
    for (const [subscription, { key, size }] of this.#full) {
      if (subscription.position >= 0 && queueGate.isRefusing(subscription.receiver, size)) continue;
      this.#full.delete(subscription);
      this.#change(key).full -= 1;
      this.#schedule();
    }
    const accounts = this.#fullAccounts;
    const before = accounts.size;
    for (const [account, size] of accounts) {
      if (retained.shortageFor(null, account, size) === null) accounts.delete(account);
    }
    if (accounts.size < before) this.#table.broadcast(Kind.retainedFull, [...accounts.keys()]);
  }

  #flagsOf(member: Member): number {
    const { receiver } = member;
    const isFull = !member.isRefused && this.#isFull(member);
    // The peers keep back the message that would raise the alarm.
    if (isFull && this.#table.peers.size > 0) receiver.reportFullQueue?.();
    return (
      Flag.present |
      (this.#isStored(member) ? Flag.stored : 0) |
      (this.#isStored(member) && !receiver.isDurable ? Flag.inMemory : 0) |
      (isFull ? Flag.full : 0) |
      (receiver.isBehind ? Flag.behind : 0) |
      (Math.min(this.#jobRoomOf(member), jobRoomMax) << jobRoomShift) |
      (receiver.isConnected ? Flag.connected : 0) |
      (receiver.isReady ? Flag.ready : 0)
    );
  }

  /** Whether the peers must send a member no more messages. */
  #isFull({ receiver, filter, qos }: Member): boolean {
    const { queueGate, queueFullPolicy, router } = this.#table.context;
    if (queueFullPolicy !== 'drop-newest') return queueGate.isRefusing(receiver, 1);
    if (qos === 0 || receiver.hasRoomFor?.(1) !== false) return false;
    return router.groups.get(filter)?.backlog?.hasRoomFor(1) !== true;
  }

  /** A busy worker's load includes its part of this home's backlog, so the peers know all open jobs. */
  #loadOf(member: Member): number {
    const { load } = member.receiver;
    const backlog = this.#table.context.router.groups.get(member.filter)?.backlog;
    return load > 0 && backlog?.hasJobFor(member) ? load + backlog.waitingPerWorker() : load;
  }

  /** The number of a group's messages that the other homes may send to a member. */
  #jobRoomOf(member: Member): number {
    const { receiver, filter, qos } = member;
    const backlog = this.#table.context.router.groups.get(filter)?.backlog;
    // A worker in memory could not keep a message stored.
    if (qos === 0 || (!receiver.isDurable && backlog?.lacksStore)) return 0;
    const { jobRoom = 0 } = receiver;
    // Loans leave a worker's queue empty, and homes with a backlog must not trade messages for that.
    return backlog?.hasJobFor(member) ? Math.min(jobRoom, busyRoomMax) : jobRoom;
  }

  /** Even a session in memory outlives the publisher's home, unless the homes die together. */
  #isStored({ isStored, qos }: Subscription): boolean {
    return this.#table.settings.diesTogether ? isStored : qos > 0;
  }

  #change(filter: string): FilterState {
    const known = this.#filters.get(filter) ?? {
      subscriptions: 0,
      stored: 0,
      full: 0,
      noRoom: 0,
      told: 0,
    };
    const state = known === singleState ? { ...known } : known;
    this.#filters.set(filter, state);
    this.#changedFilters.add(filter);
    return state;
  }

  #schedule(): void {
    if (!this.#isScheduled) this.#table.context.flusher.add(this);
    this.#isScheduled = true;
  }
}

/** A subscription's filter. For the first part of a reader, a NUL and the reader's name follow. */
function keyOf({ filter, receiver }: Subscription): string {
  return receiver.part === undefined ? filter : `${filter}\0${receiver.readerName}`;
}

function mayAcceptMore({ receiver }: Member, { refusedWith }: MemberState): boolean {
  if (refusedWith === undefined) return false;
  const { outlet, receives } = receiver as Session;
  return outlet !== refusedWith.outlet || receives !== refusedWith.receives;
}

function filterRow(key: string, flags: number): FilterRow {
  const end = key.indexOf('\0');
  return end < 0 ? [key, flags] : [key.slice(0, end), flags, key.slice(end + 1)];
}

function wholeRow(
  { filter, receiver, qos }: Member,
  { number, flags, load }: MemberState,
): MemberRow {
  return [number, flags, Math.max(0, load), filter, receiver.clientId, qos];
}

function inFrames<Row>(all: Iterable<Row>, send: (rows: Row[]) => void): void {
  const rows: Row[] = [];
  for (const row of all) if (rows.push(row) === rowsPerFrame) send(rows.splice(0));
  if (rows.length > 0) send(rows);
}
