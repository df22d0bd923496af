/**
 * Gives the messages of one queue to the members that are ready, oldest first.
 *
 * A message that the ready members may not receive goes to the end of the queue, so it blocks no
 * other. A member that has refused a whole lap is left out until a message comes that it accepts.
 */
import type { Message } from '../message/message.ts';
import { isFormerFilter } from '../routing/former-filter.ts';
import type { Member } from '../routing/subscription.ts';
import { Session } from '../session/session.ts';
import type { EvenShare } from './even-share.ts';
import type { GroupContext } from './group-context.ts';
import type { JobQueue } from './job-queue.ts';
import { accepts, hasRoom, keepsUp, type Roster } from './roster.ts';

/** Upper bounds on what is dealt before other work gets a turn. */
const stepMessagesMax = 1000;
const stepBytesMax = 4 * 1024 * 1024;
/** A receive filter may change its answers without notice, so each lap is repeated after this time. */
const lapMs = 300_000;

/** A member's refusals since it last took a message. */
interface Lap {
  /** The member has refused every waiting message once the next number is above this one. */
  readonly end: number;
  readonly sinceMs: number;
  /** The connection and the receive filter that have refused; undefined on another home. */
  readonly outlet: unknown;
  readonly receives: unknown;
}

export class Dealer {
  readonly queue: JobQueue;
  /** The messages that members have taken, which shows progress. */
  dealt = 0;
  /** Whether the backlog still keeps forbidden messages, in case a member gets the right to them. */
  mayWait = true;
  readonly #context: GroupContext;
  readonly #shareName: string;
  readonly #share: EvenShare;
  readonly #laps = new Map<Member, Lap>();
  /** For each former member's client identifier, the newest message at its UNSUBSCRIBE. */
  #owedUpTo = new Map<string, number>();
  /** For each member that joined later, the newest message that was meant for the others. */
  readonly #joinedAfter = new WeakMap<Member, number>();
  /** The QoS 0 members that were not ready for a message that only they can take. */
  readonly #awaited = new Set<Member>();
  #turn = 0;
  /** A message that no member may receive, and the number of the newest such message. */
  #forbidden: { readonly message: Message; upTo: number } | null = null;

  constructor(context: GroupContext, filter: string, queue: JobQueue, share: EvenShare) {
    this.#share = share;
    this.queue = queue;
    this.#context = context;
    this.#shareName = filter.split('/')[1];
  }

  /** @returns false if the queue or the disk is full */
  add(message: Message): boolean {
    if (!this.queue.add(message)) return false;
    for (const member of this.#laps.keys()) if (accepts(member, message)) this.#laps.delete(member);
    return true;
  }

  /** Whether a waiting message may be for this member, and so goes before a new message. */
  hasJobFor(member: Member): boolean {
    if (this.queue.waiting === 0) return false;
    const lap = this.#laps.get(member);
    return lap === undefined || this.queue.nextNumber <= lap.end;
  }

  /** Whether a message from before a former member's UNSUBSCRIBE is not done yet. */
  owes(clientId: string): boolean {
    return this.queue.oldestNumber <= (this.#owedUpTo.get(clientId) ?? 0);
  }

  /** Notes who has joined, and which messages the former members may get. [MQTT-3.10.4-2] */
  followRoster({ current, former }: Roster, before: Roster | null): void {
    const { queue } = this;
    const known = new Set(before?.current ?? current);
    const hasLeft = ({ position }: Member): boolean => position < 0;
    // A refused message may have waited for a member that has left. A lap would end a former's claim.
    if (former.length === 0 && before?.all.some(hasLeft)) this.#forgetLaps();
    for (const member of current)
      if (!known.has(member)) this.#joinedAfter.set(member, queue.lastNumber);
    const owed = former.map(({ receiver: { clientId } }): [string, number] => {
      const upTo = this.#owedUpTo.get(clientId);
      const isNew = before?.current.some(({ receiver }) => receiver.clientId === clientId);
      if (upTo === undefined && isNew) queue.formerUpTo = queue.lastNumber;
      return [clientId, upTo ?? queue.formerUpTo];
    });
    this.#owedUpTo = new Map(owed);
  }

  /** Whether messages still wait for a right that no member has. Call this once a second. */
  reviewForbidden({ all }: Roster): boolean {
    if (this.#forbidden === null) return false;
    const { message, upTo } = this.#forbidden;
    if (this.queue.oldestNumber > upTo || all.some(one => accepts(one, message)))
      this.#forbidden = null;
    return this.#forbidden !== null;
  }

  /** Gives a member another lap if it may end differently now. Call this once a second. */
  reviewLaps(): void {
    if (this.#awaited.values().some(({ receiver }) => receiver.isReady)) this.#forgetLaps();
    const nowMs = this.#context.clock.monotonicMs();
    for (const [member, lap] of this.#laps) {
      const { outlet, receives } = member.receiver as Partial<Session>;
      const isSame = outlet === lap.outlet && receives === lap.receives;
      if (!isSame || member.position < 0 || nowMs - lap.sinceMs > lapMs) this.#laps.delete(member);
    }
  }

  #forgetLaps(): void {
    this.#laps.clear();
    this.#awaited.clear();
  }

  /** Gives messages to the members that are ready. @returns whether another step should follow */
  deal(roster: Roster): boolean {
    this.#share.begin(0);
    return this.#step(
      roster,
      () => this.#nextReady(roster, () => true) !== undefined,
      message => {
        const isTaken = (member: Member): boolean =>
          hasRoom(member, message.qos) &&
          (!isFormerFilter(member.filter) || this.#isLeftOver(roster, message)) &&
          this.#give(message, member);
        return (
          this.#nextReady(roster, isTaken) !== undefined ||
          this.#giveWithQos0(roster, message) ||
          this.#passOver(roster, message)
        );
      },
    );
  }

  /**
   * Gives all messages away, whether or not the members are ready.
   * @returns whether another step should follow
   */
  flush(roster: Roster): boolean {
    const { homes } = this.#context;
    const reachable = (roster.current.length > 0 ? roster.current : roster.former).filter(
      ({ receiver }) =>
        receiver.isRemote ? receiver.isReachable : homes?.serves(receiver.clientId) !== false,
    );
    const rank = ({ qos, receiver }: Member): number =>
      (qos === 0 ? 2 : 0) + (receiver.isConnected ? 0 : 1);
    return this.#step(
      roster,
      () => reachable.length > 0 && homes?.forwardsJobs !== false,
      message =>
        reachable
          .sort((a, b) => rank(a) - rank(b) || a.receiver.load - b.receiver.load)
          .some(one => one.receiver.isReachable !== false && this.#give(message, one)),
    );
  }

  /** Drops all waiting messages, because the group has ended. (Section 4.8.2) */
  discard(): void {
    const { metrics, router } = this.#context;
    let count = 0;
    for (; this.queue.waiting > 0; count += 1) this.queue.drop();
    metrics.messagesDroppedNoMember += count;
    if (count > 0) router.onSharedDrop?.('no_member', this.#shareName, '', count);
  }

  /** @param place takes the next message out of its place, or returns false to end the step */
  #step(roster: Roster, hasTaker: () => boolean, place: (message: Message) => boolean): boolean {
    const { clock, metrics, router } = this.#context;
    const { queue } = this;
    for (let [count, bytes] = [0, 0]; count < stepMessagesMax && bytes < stepBytesMax; count += 1) {
      const message = queue.waiting > 0 && hasTaker() ? queue.peek() : null;
      if (message === null) return false;
      bytes += message.size;
      if (message.expiresAtMs !== 0 && message.isExpiredInQueue(clock.steadyMs())) {
        queue.drop();
        metrics.messagesDroppedExpired += 1;
        router.onSharedDrop?.('expired', this.#shareName, message.topic);
      } else if (this.#isUnwanted(roster, message)) {
        queue.drop();
        router.dropShared(this.#shareName, message);
      } else if (!place(message)) return false;
    }
    return true;
  }

  /** Whether no member can take a message, and none waits for the right to it. */
  #isUnwanted(roster: Roster, message: Message): boolean {
    if (roster.all.some(one => accepts(one, message)) || this.#context.homes?.knowsAll === false)
      return false;
    if (!this.mayWait || !roster.waitsForRight(message)) return true;
    this.#forbidden ??= { message: message.copy(), upTo: 0 };
    // The message is about to go to the end of the queue.
    this.#forbidden.upTo = this.queue.lastNumber + 1;
    return false;
  }

  /** Whether no worker could take a message. Only then may a former or QoS 0 member, who may lose it. */
  #isLeftOver(roster: Roster, message: Message): boolean {
    const knowsAll = this.#context.homes?.knowsAll !== false;
    return knowsAll && !roster.hasSuspended && !roster.hasWorkerFor(message);
  }

  /** Gives a message that no worker could take to a member with QoS 0. @returns whether it did */
  #giveWithQos0(roster: Roster, message: Message): boolean {
    if (roster.unacknowledging.length === 0 || !this.#isLeftOver(roster, message)) return false;
    if (roster.former.some(one => this.#isOwed(roster, one) && accepts(one, message))) return false;
    const forwards = this.#context.homes?.forwardsJobs === true;
    for (const member of roster.unacknowledging) {
      const { isReady, isRemote } = member.receiver;
      if (isReady && (!isRemote || forwards) && this.#give(message, member)) return true;
      if (!isReady && accepts(member, message)) this.#awaited.add(member);
    }
    return false;
  }

  /** The first ready member that passes `test`: on this home in turn, then on others, then a former. */
  #nextReady(roster: Roster, test: (member: Member) => boolean): Member | undefined {
    const { local, remote, former } = roster;
    const forwards = this.#context.homes?.forwardsJobs;
    const isWorthAHop = ({ receiver }: Member): boolean =>
      receiver.load === 0 || !keepsUp(roster, this.queue.length, one => this.hasJobFor(one));
    const passes = (member: Member): boolean =>
      (!member.receiver.isRemote || (forwards === true && isWorthAHop(member))) &&
      hasRoom(member, 1) &&
      this.hasJobFor(member) &&
      this.#share.allows(member) &&
      test(member);
    for (const members of [local, remote]) {
      for (let seen = 0; seen < members.length; seen += 1) {
        const member = members[(this.#turn + seen) % members.length];
        if (!passes(member)) continue;
        if (members === local) this.#turn += seen;
        return member;
      }
    }
    return former.find(member => this.#isOwed(roster, member) && passes(member));
  }

  /** Whether a former member may get the next message. Without a current member, it would be dropped. */
  #isOwed({ current }: Roster, { receiver }: Member): boolean {
    return current.length === 0 || this.queue.nextNumber <= this.#owedUpTo.get(receiver.clientId)!;
  }

  #give(message: Message, member: Member): boolean {
    const { receiver } = member;
    if (!accepts(member, message) || receiver.hasRoomFor?.(message.size) === false) return false;
    const isTakenOver = this.queue.nextNumber <= (this.#joinedAfter.get(member) ?? 0);
    if (!this.queue.give(message, member)) return false;
    if (isTakenOver) this.#context.metrics.messagesReassigned += 1;
    this.#laps.delete(member);
    this.#turn += 1;
    this.dealt += 1;
    if (receiver instanceof Session) serveLast(receiver);
    return true;
  }

  /** Puts a message at the end if a ready member may not receive it. @returns whether it did */
  #passOver(roster: Roster, message: Message): boolean {
    const refusers: Member[] = [];
    this.#nextReady(roster, member => {
      if (!accepts(member, message)) refusers.push(member);
      return false;
    });
    const end = this.queue.lastNumber;
    if (refusers.length === 0 || !this.queue.rotate(message)) return false;
    const sinceMs = this.#context.clock.monotonicMs();
    for (const member of this.#laps.keys()) if (accepts(member, message)) this.#laps.delete(member);
    for (const member of refusers) {
      const { outlet, receives } = member.receiver as Partial<Session>;
      if (!this.#laps.has(member)) this.#laps.set(member, { end, sinceMs, outlet, receives });
    }
    return true;
  }
}

/** Lets a worker's other groups go first at its next acknowledgement. */
function serveLast({ worker }: Session): void {
  if (worker === null || worker.backlogs.size < 2) return;
  const [first] = worker.backlogs;
  worker.backlogs.delete(first);
  worker.backlogs.add(first);
}
