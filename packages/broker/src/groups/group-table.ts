/** The backlogs of this home's balanced groups, with the rules for their creation and their end. */
import { createInternalRecord, removeInternalRecord } from '../durable/internal-records.ts';
import { groupOwner } from '../format/session-record.ts';
import type { Message } from '../message/message.ts';
import { isFormerFilter, subscribedFilterOf } from '../routing/former-filter.ts';
import { type Member, Subscription } from '../routing/subscription.ts';
import { Session } from '../session/session.ts';
import { GroupBacklog } from './group-backlog.ts';
import type { GroupContext } from './group-context.ts';
import { restoreRecords } from './group-records.ts';
import { JobReturns } from './job-returns.ts';
import { accepts } from './roster.ts';
import { hasSuspended, updateMark } from './suspension-marks.ts';

/** While a member moves between homes, its group may seem empty for a moment. */
const emptySecondsMax = 5;
/** An unused record stays this long, because workers often come back. */
const unusedSecondsMax = 5;

/** The keys of a longer filter's records might exceed the 65,535 bytes that an engine allows. */
const filterLengthMax = 20_000;

export class GroupTable {
  readonly #context: GroupContext;
  readonly #isBalanced: boolean;
  readonly #backlogs = new Map<string, GroupBacklog>();
  readonly #returns: JobReturns;
  /** The backlogs whose record is on its way to the disk. */
  readonly #opening = new Map<GroupBacklog, Promise<void>>();
  /** The backlogs whose members have changed in this turn. */
  readonly #changed = new Set<GroupBacklog>();
  /** For how long each backlog has had no member anywhere, or no use on this home. */
  readonly #emptySeconds = new Streaks();
  readonly #unusedSeconds = new Streaks();
  /** The workers that have left a group to others, and may still hold jobs of it. */
  readonly #debtors = new Set<Session>();
  /** The former memberships from version 0.9.0 or older that have not been handed their backlog yet. */
  readonly #formers = new Set<Subscription<Session>>();

  constructor(context: GroupContext, isBalanced: boolean) {
    this.#context = context;
    this.#isBalanced = isBalanced;
    this.#returns = new JobReturns(context, (...job) => this.#requeue(...job));
    context.router.onMemberChange = member => this.#follow(member);
    context.router.keepShared = (...job) => this.#keep(...job);
  }

  values(): Iterable<GroupBacklog> {
    return this.#backlogs.values();
  }

  get(filter: string): GroupBacklog | undefined {
    return this.#backlogs.get(filter);
  }

  get isEmpty(): boolean {
    return this.#backlogs.values().every(({ isEmpty }) => isEmpty);
  }

  /** Takes over the stored queues. Call it after recovery, before any message is published. */
  restore(): void {
    for (const [filter, durable] of restoreRecords(this.#context))
      this.#backlogOf(filter).useStore(durable);
    for (const former of this.#formers) former.receiver.unsubscribe(former);
  }

  /** Resolves when the queue of a new member's group is ready; undefined if there is no wait. */
  opening(filter: string): Promise<void> | undefined {
    const backlog = this.#backlogs.get(filter);
    return backlog && this.#open(backlog);
  }

  /** Whether messages may wait on this home that no other worker here would keep; see {@link leave}. */
  dependsOn({ filter, qos, receiver, isRefused }: Subscription): boolean {
    const backlog = this.#backlogs.get(filter);
    if (backlog === undefined || qos === 0 || isRefused) return false;
    if (backlog.roster.sessions.some(one => one !== receiver)) return false;
    return !backlog.isEmpty || this.#context.homes?.isAlone === false;
  }

  /**
   * Takes this home's last worker out of its group. Resolves when the backlog is with the other members,
   * or, if there are none, in the worker's own queue. The caller then ends the subscription.
   */
  leave(member: Subscription<Session>): Promise<void> {
    const { router, homes } = this.#context;
    return this.#backlogs.get(member.filter)!.handOver(member, async () => {
      if (member.position >= 0) router.remove(member);
      // Until the other homes know of the removal, they may send their own backlogs here.
      await homes?.messagesReceived();
      await this.returnUnsent(member);
    });
  }

  /** Passes the unsent jobs of a worker that has left its group to the other workers, if there are any. */
  async returnUnsent({ filter, receiver }: Subscription<Session>): Promise<void> {
    if (!this.#backlogs.has(filter) || !this.#context.router.groups.has(filter)) return;
    this.#debtors.add(receiver);
    await new Promise<void>(next => this.#context.clock.defer(next));
    await this.#returns.returnUnsent(receiver);
  }

  /** Call this once a second, after recovery. */
  tick(): void {
    for (const former of this.#formers) this.#retire(former);
    const workers = new Set<Session>();
    for (const backlog of this.#backlogs.values()) {
      backlog.tick();
      const { sessions, local, remote, suspended } = backlog.roster;
      for (const session of sessions) workers.add(session);
      // Suspended members keep their jobs while the group has no other worker.
      if (local.length + remote.length > 0) for (const session of suspended) workers.add(session);
      void this.#open(backlog);
      this.#review(backlog);
    }
    for (const session of this.#debtors) {
      if (session.load === 0 || session.worker === null) this.#debtors.delete(session);
      else if (!session.isConnected) workers.add(session);
    }
    for (const { worker, isConnected, load } of workers) worker?.sample(isConnected, load);
    this.#returns.tick(workers);
  }

  #follow(member: Subscription): void {
    const { filter: memberFilter, receiver, position, qos } = member;
    const { clock, durability, router } = this.#context;
    if (receiver instanceof Session && isFormerFilter(memberFilter)) {
      if (position >= 0) this.#formers.add(member as Subscription<Session>);
      return;
    }
    // The filter of a mark has the prefix twice.
    const filter = subscribedFilterOf(subscribedFilterOf(memberFilter));
    if (this.#isBalanced && receiver instanceof Session && filter.length <= filterLengthMax)
      updateMark(router, filter);
    const isNeeded =
      this.#isBalanced &&
      receiver instanceof Session &&
      position >= 0 &&
      qos > 0 &&
      filter.length <= filterLengthMax;
    const backlog = isNeeded ? this.#backlogOf(filter) : this.#backlogs.get(filter);
    if (backlog === undefined) return;
    this.#connect(filter, backlog);
    backlog.rosterChanged();
    if (receiver instanceof Session && !isNeeded) receiver.worker?.backlogs.delete(backlog);
    const hasEnded =
      !router.groups.has(filter) && !hasSuspended(router, filter) && backlog.leavers.length === 0;
    if (
      hasEnded &&
      receiver instanceof Session &&
      this.#hasLeftForGood(receiver) &&
      durability?.isRecovered !== false
    )
      backlog.discard();
    // The peers learn of a worker's room without waiting for a message or a tick.
    else if (isNeeded) backlog.addWorker(receiver);
    if (this.#changed.size === 0) clock.defer(() => this.#openChanged());
    this.#changed.add(backlog);
  }

  /** Whether the member that has just left was surely the last on all homes, and has not moved. */
  #hasLeftForGood({ clientId }: Session): boolean {
    const { homes } = this.#context;
    return homes === null || (homes.knowsAll && homes.serves(clientId));
  }

  #openChanged(): void {
    for (const backlog of this.#changed) void this.#open(backlog);
    this.#changed.clear();
  }

  #backlogOf(filter: string): GroupBacklog {
    const backlog =
      this.#backlogs.get(filter) ?? new GroupBacklog(this.#context, filter, this.#isBalanced);
    this.#backlogs.set(filter, backlog);
    this.#connect(filter, backlog);
    return backlog;
  }

  #connect(filter: string, backlog: GroupBacklog | null): void {
    const group = this.#context.router.groups.get(filter);
    if (group !== undefined) group.backlog = backlog;
  }

  #open(backlog: GroupBacklog): Promise<void> | undefined {
    if (!this.#context.durability?.isRecovered || !backlog.takesMessages || !backlog.wantsStore)
      return undefined;
    const opening =
      this.#opening.get(backlog) ??
      createInternalRecord(this.#context, groupOwner, `\0${backlog.filter}`).then(durable => {
        this.#opening.delete(backlog);
        backlog.isStoreRefused = durable === null;
        if (durable !== null) backlog.useStore(durable);
      });
    this.#opening.set(backlog, opening);
    return opening;
  }

  /** Drops the messages of a group that has ended, and forgets a backlog that this home does not need. */
  #review(backlog: GroupBacklog): void {
    if (backlog.leavers.length > 0) return;
    const { all, sessions } = backlog.roster;
    const { router, homes, durability } = this.#context;
    const hasEnded =
      all.length === 0 && !hasSuspended(router, backlog.filter) && homes?.knowsAll !== false;
    if (this.#emptySeconds.count(backlog, hasEnded) >= emptySecondsMax) backlog.discard();
    const stored = backlog.holders.find(({ isDurable }) => isDurable);
    // A job that waits for room on the disk is in no queue yet, but still needs the record.
    const isAwaited = stored === undefined ? this.#opening.has(backlog) : durability!.mayRetry;
    const isUnused = !backlog.keepsMessages && backlog.isEmpty && !isAwaited;
    const waitSeconds = stored === undefined || sessions.length > 0 ? 1 : unusedSecondsMax;
    if (this.#unusedSeconds.count(backlog, isUnused) < waitSeconds) return;
    this.#backlogs.delete(backlog.filter);
    this.#connect(backlog.filter, null);
    if (stored !== undefined) removeInternalRecord(this.#context, stored);
  }

  /** Ends a former membership as an UNSUBSCRIBE ends a membership today. */
  #retire(former: Subscription<Session>): void {
    const { homes, durability } = this.#context;
    const { receiver: session, filter, isRefused } = former;
    if (homes?.serves(session.clientId) !== false) session.unsubscribe(former);
    if (homes?.knowsAll === false || session.subscriptions.get(filter) === former) return;
    this.#formers.delete(former);
    const member = new Subscription(session, subscribedFilterOf(filter), former, null);
    const handedOver = !isRefused && this.dependsOn(member) ? this.leave(member) : null;
    void Promise.resolve(handedOver)
      .then(async () => {
        if (!session.isDurable) return;
        const { records } = durability!;
        await (isRefused
          ? records.withdrawSubscription(former)
          : records.removeSubscription(session, filter));
      })
      // A removal needs no room, and any other write error stops the engine, which reports it.
      .catch(() => {});
  }

  #requeue(message: Message, memberFilter: string, from: Session): boolean {
    const { router, clock } = this.#context;
    const filter = subscribedFilterOf(memberFilter);
    const backlog = this.#backlogs.get(filter);
    const hasLeft = from.subscriptions.get(filter) === undefined;
    // A home without a worker has no queue for the jobs that a former worker has abandoned.
    const goesElsewhere =
      !from.isConnected &&
      !backlog?.keepsMessages &&
      router.groups.get(filter)?.members.some(one => isTaker(one, message));
    if (hasLeft && (from.withdrawn.has(filter) || goesElsewhere)) {
      router.redeliver(message, filter, from, clock.steadyMs());
      return true;
    }
    const isMember = (from.subscriptions.get(filter)?.position ?? -1) !== -1;
    // A worker that has left keeps a job that no member could take.
    if (backlog === undefined || !(isMember || backlog.roster.hasWorkerFor(message))) return false;
    return (backlog.keepsMessages || backlog.leavers.length > 0) && backlog.add(message);
  }

  #keep(message: Message, memberFilter: string, hasWaited: boolean): boolean {
    const backlog = this.#backlogs.get(subscribedFilterOf(memberFilter));
    if (backlog === undefined || message.qos === 0) return false;
    const { roster } = backlog;
    const { heir } = roster;
    if (heir !== undefined) return backlog.add(message) || heir.receiver.take(message, heir);
    // A new message is kept only if its sender did not know yet that all members are suspended.
    const isOwed = hasWaited || roster.all.length === 0;
    return isOwed && roster.waitsForRight(message) && backlog.add(message);
  }
}

function isTaker(member: Member, message: Message): boolean {
  const { qos, receiver } = member;
  const hasRoom = receiver.isConnected && receiver.hasRoomFor?.(message.size) !== false;
  return qos > 0 && hasRoom && accepts(member, message);
}

/** Counts the ticks for which a condition has held without a break. */
class Streaks {
  readonly #ticks = new WeakMap<object, number>();

  count(subject: object, holds: boolean): number {
    const ticks = holds ? (this.#ticks.get(subject) ?? 0) + 1 : 0;
    this.#ticks.set(subject, ticks);
    return ticks;
  }
}
