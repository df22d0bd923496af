/**
 * Evens out the backlogs of shared subscriptions under the strategy `balanced`. Each second, a member
 * on this home that is offline or lags gives its oldest messages to members with less to do.
 *
 * - Only QoS 1 moves, because a crash during a move may repeat a message.
 * - A stored message goes only to a stored session, and leaves its queue once the copy is durable.
 * - A message that no member takes stays where it is.
 *
 * See docs/adr/0059-balanced-groups.md.
 */
import { Accepted } from '../durable/acceptor.ts';
import type { Durability } from '../durable/durability.ts';
import type { Message } from '../message/message.ts';
import type { Member } from '../routing/subscription.ts';
import { MemberRate } from '../session/member-rate.ts';
import { Session } from '../session/session.ts';
import type { QueueContext } from '../session/session-queue.ts';

interface MoverContext extends Pick<QueueContext, 'clock' | 'homes' | 'metrics' | 'router'> {
  readonly durability: Durability | null;
}

/** Upper bounds on what one member gives away before other work gets a turn. */
const stepMessagesMax = 1000;
const stepBytesMax = 4 * 1024 * 1024;
/** The pause between two rounds, in which other homes report their members' new loads. */
const restMs = 50;
/** A member gets no moved message beyond this load, so a faster member gets more of a backlog. */
const takerLoadMax = 2000;
/** Upper bound on the members of a group that take messages in one round. */
const takersMax = 32;
/**
 * A connected member keeps this many seconds of work. The strategy fills a busy member up to one
 * second, so a lower bound would keep moving messages that have just been stored.
 */
const lagSecondsMax = 2;
/** After this time offline, a member also loses the messages that it has not acknowledged. */
const abandonedSeconds = 30;

export class BacklogMover {
  readonly #context: MoverContext;
  /** The least loaded members of each group, in the present round. */
  readonly #takers = new Map<string, Member[]>();
  /** The members on this home, and the last ended membership of each session that has messages left. */
  #members: Member[] = [];
  /** The members on this home that had a backlog at the last tick. */
  #givers: Member[] = [];
  #isMoving = false;
  /** Ends the present step's wait for the disk. */
  #endWait: (isStored: boolean) => void = () => {};

  constructor(context: MoverContext) {
    this.#context = context;
  }

  /** Call this once a second. */
  tick(): void {
    const { router, durability } = this.#context;
    const all = router.groups.values().flatMap(({ members }) => members);
    const members = all.filter(({ receiver }) => receiver instanceof Session).toArray();
    // A worker often unsubscribes before it stops. Its backlog must still move.
    const former = this.#members.filter(
      one => one.position < 0 && hasMessages(one.receiver as Session),
    );
    this.#members = [...members, ...new Map(former.map(one => [one.receiver, one])).values()];
    this.#givers = this.#members.filter(({ receiver }) => hasBacklog(receiver as Session));
    for (const session of new Set(this.#members.map(({ receiver }) => receiver as Session))) {
      session.rate ??= new MemberRate();
      session.rate.sample(session.isConnected, session.inflightMessages === 0);
    }
    // A queue sends nothing while it waits for the disk, but only sending can empty a full disk.
    if (durability?.isFull) this.#endWait(false);
    if (!this.#isMoving && this.#givers.length > 0) void this.#run();
  }

  get #mayMove(): boolean {
    const { durability, homes } = this.#context;
    if (durability !== null && (!durability.isRecovered || durability.health !== 'ready'))
      return false;
    return homes === null || homes.takesBacklogs;
  }

  async #run(): Promise<void> {
    const { clock } = this.#context;
    this.#isMoving = true;
    // The engine itself reports a failed read.
    while (await this.#round().catch(() => false))
      await new Promise<void>(next => clock.after(restMs, next));
    this.#isMoving = false;
  }

  /** Resolves with whether any message has moved. */
  async #round(): Promise<boolean> {
    let hasMoved = false;
    for (const { receiver, filter } of this.#givers) {
      const from = receiver as Session;
      if (!this.#mayMove || !hasBacklog(from)) continue;
      if (!this.#takersOf(filter).some(to => isBetter(to, from, from.load))) continue;
      if ((await this.#step(from)) === 0) continue;
      hasMoved = true;
      await new Promise<void>(next => this.#context.clock.defer(next));
    }
    this.#takers.clear();
    return hasMoved;
  }

  /** Resolves with the number of messages that `from` has given away. */
  async #step(from: Session): Promise<number> {
    const { load } = from;
    let [count, bytes] = [0, 0];
    await from.queue.passOn({
      messagesMax: stepMessagesMax,
      includesInflight: isAbandoned(from),
      give: (message, filter) => {
        if (bytes >= stepBytesMax || !this.#mayMove) return false;
        if (!this.#give(message, filter, from, load - count)) return false;
        count += 1;
        bytes += message.size;
        return true;
      },
      stored: () => this.#stored(from),
    });
    return count;
  }

  #give(message: Message, filter: string, from: Session, load: number): boolean {
    const { clock, metrics, durability, homes } = this.#context;
    if (message.isExpiredInQueue(clock.steadyMs())) {
      metrics.messagesDroppedExpired += 1;
      from.recordDrop('expired', message.topic);
      return true;
    }
    const takes = (to: Member): boolean =>
      isBetter(to, from, load) &&
      to.receiver.hasRoomFor?.(message.size) !== false &&
      to.receiver.take(message, to);
    durability?.acceptor.begin(message);
    const isTaken = this.#takersOf(filter).sort(byLoad).some(takes);
    homes?.forwardMoved(message, from.clientId);
    const accepted = durability?.acceptor.commit(message, false, null, 0, 0);
    if (!isTaken || accepted === Accepted.refused) return false;
    metrics.messagesReassigned += 1;
    return true;
  }

  #takersOf(filter: string): Member[] {
    let takers = this.#takers.get(filter);
    if (takers === undefined) {
      const members = this.#context.router.groups.get(filter)?.members ?? [];
      const willing = members.filter(({ qos, receiver }) => qos > 0 && receiver.takesBacklog);
      takers = willing.sort(byLoad).slice(0, takersMax);
      this.#takers.set(filter, takers);
    }
    return takers;
  }

  async #stored({ clientId }: Session): Promise<boolean> {
    const { durability, homes } = this.#context;
    const isStored = await new Promise<boolean>(resolve => {
      this.#endWait = resolve;
      durability!.engine.accepts.settle(() => resolve(true));
    });
    // A session that has begun to move to another home is being copied, and must not change.
    return isStored && homes?.serves(clientId) !== false;
  }
}

function isAbandoned({ isConnected, inflightMessages, rate }: Session): boolean {
  return !isConnected && inflightMessages > 0 && (rate?.offlineSeconds ?? 0) >= abandonedSeconds;
}

/** An ended session has no rate. */
function hasMessages({ rate, load }: Session): boolean {
  return rate !== null && load > 0;
}

function hasBacklog(session: Session): boolean {
  const { queue, isConnected, load, rate } = session;
  const lags = !isConnected || load > lagSecondsMax * (rate?.perSecond ?? 0);
  return (queue.length > 0 && lags) || isAbandoned(session);
}

/** Whether a message is better off with a member than with `from`, which still has `load` messages. */
function isBetter({ receiver: to, position }: Member, from: Session, load: number): boolean {
  if (position < 0 || !to.takesBacklog) return false;
  if (from.isDurable && (!to.isDurable || to.isInMemory)) return false;
  // The limit of a queue on another home is unknown, but members usually have the same one.
  if (to.load >= Math.min(takerLoadMax, from.queue.messagesMax / 2)) return false;
  return !from.isConnected || 2 * to.load + 1 < load;
}

function byLoad(a: Member, b: Member): number {
  return a.receiver.load - b.receiver.load;
}
