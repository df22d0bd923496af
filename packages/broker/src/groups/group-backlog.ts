/**
 * The backlog of one balanced group on one home. A message goes straight to a worker that is ready
 * for it, and otherwise waits here until one is.
 *
 * - Only a home with a worker of the group takes messages. Any other home gives its backlog away.
 * - If a member has a stored session, a message stays stored until a worker has acknowledged it.
 * - The last member to unsubscribe gets the backlog into its own queue, before its UNSUBACK.
 * - If the queue is full, messages overflow into the members' own queues.
 *
 * See docs/adr/0073-group-queues.md.
 */
import type { DurableSession } from '../durable/durable-session.ts';
import type { Message } from '../message/message.ts';
import type { Backlog } from '../routing/shared-group.ts';
import type { Member } from '../routing/subscription.ts';
import { rightWaitMsMax } from '../session/rights/right-wait.ts';
import { Session } from '../session/session.ts';
import { WorkerWindow } from '../session/worker-window.ts';
import { Dealer } from './dealer.ts';
import { EvenShare } from './even-share.ts';
import type { GroupContext } from './group-context.ts';
import { hoarderOf } from './hoarding.ts';
import { MemoryJobs, StoredJobs } from './job-queue.ts';
import { type PinnedJobs, pinnedJobsOf } from './pinned-jobs.ts';
import { accepts, hasRoom, keepsUp, Roster } from './roster.ts';

/** An UNSUBSCRIBE waits this long for another home or for acknowledgements, if nothing moves. */
const handOverSecondsMax = 3;

export class GroupBacklog implements Backlog {
  readonly filter: string;
  /** For how long messages have waited, and none has left, although a connected worker is idle. */
  stalledSeconds = 0;
  /** The QoS 2 messages that only one member can get, as of the last tick. */
  pinned: PinnedJobs = { messages: 0, clientId: undefined };
  /** For how long such messages have waited although another worker is ready. */
  pinnedSeconds = 0;
  /** The worker that holds many jobs beside an idle worker, as of the last tick. */
  hoarder: Session | undefined;
  /** For how long the group has had such a worker. */
  hoardedSeconds = 0;
  /** The monotonic time since which messages have waited for a right that no member has; or null. */
  rightWaitSinceMs: number | null = null;
  /** The last attempt to create the stored queue has failed, so the members' own queues stand in. */
  isStoreRefused = false;
  /** The workers that have left the group, and whose UNSUBACK waits for {@link handOver}. */
  readonly leavers: Member[] = [];
  readonly #context: GroupContext;
  /** False for a stored backlog that an earlier run has left to another strategy. */
  readonly #isBalanced: boolean;
  readonly #share = new EvenShare(this);
  readonly #inMemory: Dealer;
  /** Null until the group's record is durable. */
  #stored: Dealer | null = null;
  #dealers: readonly Dealer[];
  readonly #awaited = new WeakSet<Promise<void>>();
  #roster: Roster | null = null;
  #isRosterStale = true;
  #isAwake = false;
  #turn = 0;
  #qos0Turn = 0;
  #dealtAtTick = 0;
  #lentAtTick = 0;
  /** For how long a hand-over has waited without a message being dealt or a loan ending. */
  #stuckSeconds = 0;
  /** Resolves at the next change of the backlog; null while no hand-over waits for that. */
  #change: PromiseWithResolvers<void> | null = null;

  constructor(context: GroupContext, filter: string, isBalanced: boolean) {
    this.filter = filter;
    this.#context = context;
    this.#isBalanced = isBalanced;
    const queue = new MemoryJobs(context, filter, () => this.wake());
    this.#inMemory = new Dealer(context, filter, queue, this.#share);
    this.#dealers = [this.#inMemory];
  }

  get roster(): Roster {
    // A worker that has left the router tells it nothing of its session's end.
    const heir = this.#roster?.heir;
    if (this.#isRosterStale || (heir !== undefined && !this.#hasSession(heir))) this.#readRoster();
    return this.#roster!;
  }

  get holders(): Session[] {
    return this.#dealers.map(({ queue }) => queue.holder);
  }

  /** The number of messages that wait in the backlog, and that no worker holds. */
  get messages(): number {
    return this.#dealers.reduce((sum, { queue }) => sum + queue.length, 0);
  }

  /** The waiting messages that are not stored. */
  get messagesInMemory(): number {
    return this.#inMemory.queue.length;
  }

  /** No message waits, is lent, or is on its way to a worker's session. */
  get isEmpty(): boolean {
    return this.#dealers.every(({ queue }) => queue.oldestNumber === Number.POSITIVE_INFINITY);
  }

  get takesMessages(): boolean {
    return this.#isBalanced && this.roster.sessions.length > 0;
  }

  /** Whether this home keeps the group's waiting messages, instead of giving them away. */
  get keepsMessages(): boolean {
    return this.takesMessages || (this.#isBalanced && this.roster.suspended.length > 0);
  }

  get lacksStore(): boolean {
    return this.wantsStore && !this.isStoreRefused;
  }

  get wantsStore(): boolean {
    const { durability, homes } = this.#context;
    if (this.#stored !== null || durability === null) return false;
    return this.roster.needsStore || homes?.isAlone === false;
  }

  /** Whether a member has a stored session, or may have one on a home that is out of reach. */
  get #keepsStored(): boolean {
    if (this.isStoreRefused) return false;
    return (
      this.roster.hasStoredSession ||
      (this.#stored !== null && this.#context.homes?.knowsAll === false)
    );
  }

  useStore(durable: DurableSession): void {
    const queue = new StoredJobs(this.#context, durable, () => this.wake());
    this.#stored = new Dealer(this.#context, this.filter, queue, this.#share);
    this.#dealers = [this.#inMemory, this.#stored];
    // The messages of an earlier run may have expired.
    if (durable.queue.length > 0) durable.session.expectExpiry(1);
    this.rosterChanged();
  }

  rosterChanged(): void {
    this.#isRosterStale = true;
    this.wake();
  }

  addWorker(session: Session): void {
    session.worker ??= new WorkerWindow(session);
    session.worker.backlogs.add(this);
  }

  offer(message: Message): boolean {
    if (!this.takesMessages) return false;
    const { local, remote, unacknowledging, all } = this.roster;
    let hasBorrower = false;
    this.#share.begin(1);
    for (let seen = 0; seen < local.length; seen += 1) {
      this.#turn = this.#turn + 1 < local.length ? this.#turn + 1 : 0;
      const member = local[this.#turn];
      if (!this.#isReady(member, message)) continue;
      if (this.#mustBorrow(member)) hasBorrower ||= accepts(member, message);
      else if (member.receiver.take(message, member)) return true;
    }
    if (hasBorrower && this.add(message)) return true;
    if (this.#offerElsewhere(message)) return true;
    for (let seen = 0; seen < unacknowledging.length; seen += 1) {
      this.#qos0Turn = (this.#qos0Turn + 1) % unacknowledging.length;
      const member = unacknowledging[this.#qos0Turn];
      if (member.receiver.isReady && member.receiver.take(message, member)) return true;
    }
    // A backlog waits best where a worker is connected.
    const isBetterElsewhere =
      !local.some(({ receiver }) => receiver.isConnected) &&
      remote.some(one => one.receiver.isReady && accepts(one, message));
    const isWanted =
      all.some(one => accepts(one, message)) || this.#context.homes?.knowsAll === false;
    if (isBetterElsewhere || !isWanted) return false;
    return this.add(message) || this.#overflow(message);
  }

  arrive(message: Message, chosen: Member | undefined, from: object): boolean {
    if (chosen === undefined) return this.offer(message);
    // A sender with a backlog has checked the even share.
    const isDue = this.roster.peers.has(from) && !this.hasJobFor(chosen);
    const { receiver } = chosen;
    const fits = hasRoom(chosen, message.qos) && receiver.hasRoomFor?.(message.size) !== false;
    if (isDue && fits && !this.#mustBorrow(chosen) && receiver.take(message, chosen)) return true;
    return this.offer(message);
  }

  /** Queues a message. @returns false if the queue is full, or not stored yet */
  add(message: Message): boolean {
    const dealer = this.#dealerOfNew;
    if (!dealer?.queue.add(message)) return false;
    if (dealer === this.#inMemory) this.wake();
    return true;
  }

  get isSpilling(): boolean {
    return this.#inMemory.queue.holder.isSpilling === true;
  }

  hasRoomFor(size: number): boolean {
    return this.keepsMessages && this.#dealerOfNew?.queue.holder.hasRoomFor(size) === true;
  }

  /** The dealer whose queue gets new messages; null while that queue is not stored yet. */
  get #dealerOfNew(): Dealer | null {
    const { needsStore, hasSuspended } = this.roster;
    const isStored = needsStore || this.#keepsStored || (hasSuspended && this.#stored !== null);
    return isStored ? this.#stored : this.#inMemory;
  }

  hasJobFor(member: Member): boolean {
    return this.#inMemory.hasJobFor(member) || this.#stored?.hasJobFor(member) === true;
  }

  waitingPerWorker(): number {
    return Math.ceil(this.messages / Math.max(1, this.roster.local.length));
  }

  /**
   * Lets a worker that is leaving the group get what no other member is left to take.
   * @param arrivals called at once; resolves when no further message is on its way to this backlog
   */
  async handOver(leaver: Member, arrivals: () => Promise<void>): Promise<void> {
    this.leavers.push(leaver);
    this.#stuckSeconds = 0;
    this.rosterChanged();
    await arrivals();
    while (this.#isOwedTo(leaver)) {
      this.#change ??= Promise.withResolvers();
      await this.#change.promise;
    }
    this.leavers.splice(this.leavers.indexOf(leaver), 1);
    this.rosterChanged();
  }

  #hasSession({ receiver }: Member): boolean {
    return this.#context.sessions.get((receiver as Session).key) === receiver;
  }

  #isOwedTo(leaver: Member): boolean {
    const session = leaver.receiver;
    if (leaver.isRefused || !this.#hasSession(leaver)) return false;
    if (this.keepsMessages || this.isEmpty) return false;
    // Only a stored session outlives the connection that has the lent messages.
    if (this.messages === 0 && !session.isDurable) return false;
    return this.roster.heir !== undefined || this.#stuckSeconds < handOverSecondsMax;
  }

  #noteChange(): void {
    this.#change?.resolve();
    this.#change = null;
  }

  /** Deals the waiting messages in the next turn. */
  wake(): void {
    this.#share.forget();
    this.#noteChange();
    if (this.#isAwake || this.#dealers.every(({ queue }) => queue.waiting === 0)) return;
    this.#isAwake = true;
    this.#context.clock.defer(() => {
      this.#isAwake = false;
      if (this.#context.durability?.isRecovered === false) return;
      const { roster, keepsMessages } = this;
      for (const { outlet } of roster.sessions) this.#wakeAfter(outlet?.openRequests?.answered);
      for (const dealer of this.#dealers)
        if (keepsMessages ? dealer.deal(roster) : dealer.flush(roster)) this.wake();
      this.#noteChange();
    });
  }

  /** Call this once a second. */
  tick(): void {
    const { local, remote } = this.roster;
    const isIdle = ({ receiver }: Member): boolean => receiver.isConnected && receiver.load === 0;
    const dealt = this.#dealers.reduce((sum, dealer) => sum + dealer.dealt, 0);
    const isStalled = this.messages > 0 && (local.some(isIdle) || remote.some(isIdle));
    this.stalledSeconds = isStalled && dealt === this.#dealtAtTick ? this.stalledSeconds + 1 : 0;
    this.#reviewHandOver(dealt !== this.#dealtAtTick);
    this.#dealtAtTick = dealt;
    this.hoarder = hoarderOf(this.roster);
    this.hoardedSeconds = this.hoarder === undefined ? 0 : this.hoardedSeconds + 1;
    this.#reviewPinned();
    this.#reviewRightWait();
    for (const dealer of this.#dealers) dealer.reviewCursors();
    this.#followLimits();
    this.wake();
  }

  discard(): void {
    for (const dealer of this.#dealers) dealer.discard();
  }

  #reviewHandOver(hasDealt: boolean): void {
    const stored = this.#stored?.queue as StoredJobs | undefined;
    const lent = stored?.lent ?? 0;
    this.#stuckSeconds = hasDealt || lent !== this.#lentAtTick ? 0 : this.#stuckSeconds + 1;
    this.#lentAtTick = lent;
    if (this.#stuckSeconds < handOverSecondsMax || this.#context.durability?.isFull) return;
    // A worker may wait for its UNSUBACK before it acknowledges anything, so it gets its loans again, for good.
    if (this.roster.heir?.receiver.isDurable) stored?.recallAll();
  }

  #reviewRightWait(): void {
    const { roster } = this;
    const areAllSuspended = roster.all.length === 0 && roster.hasSuspended;
    const forbidden = this.#dealers.filter(dealer => dealer.reviewForbidden(roster));
    const isWaiting = this.messages > 0 && (areAllSuspended || forbidden.length > 0);
    const nowMs = this.#context.clock.monotonicMs();
    this.rightWaitSinceMs = isWaiting ? (this.rightWaitSinceMs ?? nowMs) : null;
    const isOver = nowMs - (this.rightWaitSinceMs ?? nowMs) >= rightWaitMsMax;
    for (const dealer of this.#dealers) dealer.mayWait = !isOver;
    if (isOver && areAllSuspended) this.discard();
  }

  #reviewPinned(): void {
    const { all, local, remote } = this.roster;
    const sessions = all.flatMap(({ qos, receiver }) =>
      qos === 2 && receiver instanceof Session ? receiver : [],
    );
    this.pinned = pinnedJobsOf(sessions);
    const isOtherReady = (one: Member): boolean =>
      one.receiver.clientId !== this.pinned.clientId && hasRoom(one, 2);
    const isInVain = this.pinned.messages > 0 && [...local, ...remote].some(isOtherReady);
    this.pinnedSeconds = isInVain ? this.pinnedSeconds + 1 : 0;
  }

  /** A worker becomes ready with its SUBACK. */
  #wakeAfter(answered: Promise<void> | undefined): void {
    if (answered === undefined || this.#awaited.has(answered)) return;
    this.#awaited.add(answered);
    void answered.then(() => this.wake());
  }

  #isReady(member: Member, message: Message): boolean {
    if (this.hasJobFor(member) || !hasRoom(member, message.qos)) return false;
    return this.#share.allows(member) && member.receiver.hasRoomFor?.(message.size) !== false;
  }

  /** Whether a local member gets messages only as a loan from the stored queue. */
  #mustBorrow({ receiver }: Member): boolean {
    return !receiver.isDurable && this.#keepsStored;
  }

  #offerElsewhere(message: Message): boolean {
    const { remote } = this.roster;
    if (remote.length === 0) return false;
    const mustBeIdle = keepsUp(this.roster, this.messages, one => accepts(one, message));
    let best: Member | null = null;
    for (const member of remote) {
      if (mustBeIdle && member.receiver.load > 0) continue;
      if (best !== null && member.receiver.load >= best.receiver.load) continue;
      if (this.#isReady(member, message) && accepts(member, message)) best = member;
    }
    return best?.receiver.take(message, best, this.#keepsStored) ?? false;
  }

  /** Gives a message to the least loaded stored session that has room for it. */
  #overflow(message: Message): boolean {
    const { local, remote } = this.roster;
    if (this.isStoreRefused) return false;
    return [...local, ...remote]
      .filter(
        ({ receiver: one }) => one.isDurable && !one.isInMemory && one.hasRoomFor!(message.size),
      )
      .sort((a, b) => a.receiver.load - b.receiver.load)
      .some(member => member.receiver.take(message, member));
  }

  #readRoster(): void {
    const before = this.#roster;
    const leaver = this.leavers.findLast(one => this.#hasSession(one));
    const roster = new Roster(this.#context, this.filter, leaver);
    this.#roster = roster;
    this.#isRosterStale = false;
    for (const dealer of this.#dealers) dealer.followRoster(roster, before);
    for (const { receiver } of before?.all ?? [])
      (receiver as Session).worker?.backlogs.delete(this);
    if (this.#isBalanced) for (const session of roster.sessions) this.addWorker(session);
    // On a full disk, the heir gets loans as fast as it acknowledges them.
    (roster.heir?.receiver as Session | undefined)?.worker?.backlogs.add(this);
    this.#followLimits();
  }

  /** The queues have the limits of a member, and count for its tenant. */
  #followLimits(): void {
    const [member] = this.roster.sessions;
    for (const holder of this.holders) {
      holder.ownLimits = member?.ownLimits ?? null;
      if (holder.tenant === member?.tenant) continue;
      if (holder.tenant) holder.tenant.queuedBytes -= holder.queue.bytes;
      holder.tenant = member?.tenant;
      if (holder.tenant) holder.tenant.queuedBytes += holder.queue.bytes;
      holder.queue.chargeTo(holder.tenant);
    }
  }
}
