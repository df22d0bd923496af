/** The backlogs of this home's balanced groups, with the rules for their creation and their end. */
import { removeInternalRecord } from '../durable/internal-records.ts';
import type { Message } from '../message/message.ts';
import { formerFilterOf, subscribedFilterOf } from '../routing/former-filter.ts';
import type { Subscription, SubscriptionOptions } from '../routing/subscription.ts';
import { Session } from '../session/session.ts';
import { GroupBacklog } from './group-backlog.ts';
import type { GroupContext } from './group-context.ts';
import { createRecord, restoreRecords } from './group-records.ts';
import { JobReturns } from './job-returns.ts';
import { hasSuspended, updateMark } from './suspension-marks.ts';

/** While a member moves between homes, its group may seem empty for a moment. */
const emptySecondsMax = 5;
/** An unused record stays this long, because workers often come back. */
const unusedSecondsMax = 60;
/** A former member that is idle for this long has got what the other homes had for it. */
const formerIdleSecondsMax = 60;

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
  readonly #formerIdleSeconds = new Streaks();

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
  }

  /** Resolves when the queue of a new member's group is ready; undefined if there is no wait. */
  opening(filter: string): Promise<void> | undefined {
    const backlog = this.#backlogs.get(filter);
    return backlog && this.#open(backlog);
  }

  /**
   * Keeps a worker's claim to its group's backlog. Call it right before the subscription ends.
   * @returns the write that UNSUBACK must wait for, if there is one
   */
  unsubscribing(member: Subscription<Session>): Promise<void> | undefined {
    if (!this.keepsMessagesFor(member)) return undefined;
    const backlog = this.#backlogs.get(member.filter)!;
    const hasWork = !backlog.isEmpty || backlog.roster.sessions.some(({ load }) => load > 0);
    if (!hasWork && this.#context.homes?.isAlone !== false) return undefined;
    this.#context.clock.defer(() => this.#returns.returnUnsent(member.receiver));
    return this.#addFormer(member.receiver, member.filter, member);
  }

  /** Whether a subscription is that of a worker whose messages wait for it after an UNSUBSCRIBE. */
  keepsMessagesFor({ filter, qos, isSuspended }: Subscription): boolean {
    return this.#backlogs.get(filter)?.takesMessages === true && qos > 0 && !isSuspended;
  }

  /** Call this once a second, after recovery. */
  tick(): void {
    const workers = new Set<Session>();
    const returning = new Set<Session>();
    for (const backlog of this.#backlogs.values()) {
      backlog.tick();
      const { sessions, local, remote, former, suspended } = backlog.roster;
      for (const session of sessions) workers.add(session);
      for (const { receiver } of local) returning.add(receiver as Session);
      // Former and suspended members keep their jobs while the group has no other worker.
      for (const session of local.length + remote.length > 0 ? [...sessions, ...suspended] : []) {
        workers.add(session);
        returning.add(session);
      }
      for (const member of former) this.#reviewFormer(backlog, member);
      void this.#open(backlog);
      this.#review(backlog);
    }
    for (const { worker, isConnected, load } of workers) worker?.sample(isConnected, load);
    this.#returns.tick(returning);
  }

  #follow({ filter: memberFilter, receiver, position, qos }: Subscription): void {
    const { clock, durability, router } = this.#context;
    // The filter of a mark has the prefix of former members twice.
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
    const hasEnded = router.groupOf(filter) === undefined && !hasSuspended(router, filter);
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
    for (const one of [filter, formerFilterOf(filter)]) {
      const group = this.#context.router.groups.get(one);
      if (group !== undefined) group.backlog = backlog;
    }
  }

  #open(backlog: GroupBacklog): Promise<void> | undefined {
    if (!this.#context.durability?.isRecovered || !backlog.takesMessages || !backlog.wantsStore)
      return undefined;
    const opening =
      this.#opening.get(backlog) ??
      createRecord(this.#context, backlog.filter).then(durable => {
        this.#opening.delete(backlog);
        backlog.isStoreRefused = durable === null;
        if (durable !== null) backlog.useStore(durable);
      });
    this.#opening.set(backlog, opening);
    return opening;
  }

  /** Drops the messages of a group that has ended, and forgets a backlog that this home does not need. */
  #review(backlog: GroupBacklog): void {
    const { all, sessions } = backlog.roster;
    const { router, homes } = this.#context;
    const hasEnded =
      all.length === 0 && !hasSuspended(router, backlog.filter) && homes?.knowsAll !== false;
    if (this.#emptySeconds.count(backlog, hasEnded) >= emptySecondsMax) backlog.discard();
    const isUnused = !backlog.keepsMessages && backlog.isEmpty && !this.#opening.has(backlog);
    const stored = backlog.holders.find(({ isDurable }) => isDurable);
    const waitSeconds = stored === undefined || sessions.length > 0 ? 1 : unusedSecondsMax;
    if (this.#unusedSeconds.count(backlog, isUnused) < waitSeconds) return;
    this.#backlogs.delete(backlog.filter);
    this.#connect(backlog.filter, null);
    if (stored !== undefined) removeInternalRecord(this.#context, stored);
  }

  #addFormer(
    session: Session,
    filter: string,
    options: SubscriptionOptions,
  ): Promise<void> | undefined {
    const formerFilter = formerFilterOf(filter);
    const earlier = session.subscriptions.get(formerFilter);
    if (earlier !== undefined) session.unsubscribe(earlier);
    this.#backlogs.get(filter)?.readRoster();
    const former = session.subscribe(formerFilter, options);
    if (!session.isDurable) return undefined;
    return this.#context.durability!.records.putSubscription(former).then(ignore, ignore);
  }

  /** Ends a former membership that has brought all its messages, or has become a current one again. */
  #reviewFormer(backlog: GroupBacklog, { receiver: session, filter }: Subscription): void {
    if (!(session instanceof Session)) return;
    const { homes, durability } = this.#context;
    const former = session.subscriptions.get(filter);
    if (former === undefined || homes?.serves(session.clientId) === false) return;
    const isIdle = session.isConnected && session.load === 0 && homes?.knowsAll !== false;
    const isOwed =
      backlog.roster.current.length === 0 ? !backlog.isEmpty : backlog.owes(session.clientId);
    const idleSeconds = this.#formerIdleSeconds.count(former, isIdle && !isOwed);
    if (idleSeconds < formerIdleSecondsMax && !session.subscriptions.get(backlog.filter)) return;
    session.unsubscribe(former);
    if (session.isDurable) durability!.records.removeSubscription(session, filter).catch(ignore);
  }

  #requeue(message: Message, memberFilter: string, from: Session): boolean {
    const { router, clock } = this.#context;
    const filter = subscribedFilterOf(memberFilter);
    const filters = [filter, formerFilterOf(filter)];
    const isMember = filters.some(one => from.subscriptions.get(one));
    if (!isMember && filters.some(one => from.withdrawn.has(one))) {
      router.redeliver(message, filter, from, clock.steadyMs());
      return true;
    }
    // The worker has left this group under an older version or another strategy.
    const options = { qos: 1, noLocal: false, retainAsPublished: false, identifier: 0 } as const;
    if (!isMember && filter.length <= filterLengthMax) void this.#addFormer(from, filter, options);
    const backlog = this.#backlogs.get(filter);
    // A former member keeps a job that no other member could take.
    const isFormer = isMember && from.subscriptions.get(filter) === undefined;
    if (isFormer && !backlog?.roster.hasWorkerFor(message)) return false;
    return backlog?.keepsMessages === true && backlog.add(message);
  }

  #keep(message: Message, memberFilter: string, hasWaited: boolean): boolean {
    const backlog = this.#backlogs.get(subscribedFilterOf(memberFilter));
    if (backlog === undefined || message.qos === 0) return false;
    const { roster } = backlog;
    // A new message is kept only if its sender did not know yet that all members are suspended.
    const isOwed = hasWaited || roster.all.length === 0;
    return isOwed && roster.waitsForRight(message) && backlog.add(message);
  }
}

/** A removal needs no room, and any write error but a full disk stops the engine, which reports it. */
function ignore(): void {}

/** Counts the ticks for which a condition has held without a break. */
class Streaks {
  readonly #ticks = new WeakMap<object, number>();

  count(subject: object, holds: boolean): number {
    const ticks = holds ? (this.#ticks.get(subject) ?? 0) + 1 : 0;
    this.#ticks.set(subject, ticks);
    return ticks;
  }
}
