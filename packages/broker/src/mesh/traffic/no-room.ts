/**
 * Tells the peers about the filters for which no queue on this home has room, so that they can refuse
 * a message that nobody else takes. They have acknowledged the messages that are under way by then,
 * so one of the full queues takes those beyond its bound. The peers learn of a group's full members
 * from their flags.
 */
import { deliveryBytes, messageBytes } from '../../load/memory-budget.ts';
import type { Message } from '../../message/message.ts';
import { anyTakes, isQueued } from '../../routing/queue-gate.ts';
import type { Receiver } from '../../routing/receiver.ts';
import type { Member, Subscription } from '../../routing/subscription.ts';
import type { PeerTable } from '../peers/peer-table.ts';
import type { Barriers } from './barriers.ts';
import type { LocalInterest } from './local-interest.ts';

/** How often the full queues are looked at. */
const pollMs = 100;
/** Upper bound on the memory of the messages under way that a full queue takes. */
const owedBytesMax = 16 * 1024 ** 2;

export class NoRoom {
  readonly #table: PeerTable;
  readonly #local: LocalInterest;
  readonly #barriers: Barriers;
  /** The size of the message that did not fit, by subscription. */
  readonly #full = new Map<Subscription, number>();
  /** The receivers that the peers may not know to be full yet, and the bytes that they still take. */
  readonly #owed = new Map<Receiver, { leftBytes: number }>();
  /** The bytes that each full member of a group still takes, until it has had room again. */
  readonly #owedToMembers = new Map<Subscription, { leftBytes: number }>();
  #isPolling = false;

  constructor(table: PeerTable, local: LocalInterest, barriers: Barriers) {
    this.#table = table;
    this.#local = local;
    this.#barriers = barriers;
  }

  /**
   * Call this before a peer's message is offered to the subscriptions of its route.
   * @returns the receiver that has to take the message although it is full; null for none
   */
  owedTo({ qos, size, retain }: Message, subscriptions: readonly Subscription[]): Receiver | null {
    const { queueFullPolicy } = this.#table.context;
    if (qos === 0 || retain || queueFullPolicy !== 'drop-newest') return null;
    if (subscriptions.some(one => !one.receiver.isRemote && anyTakes([one], size, ''))) return null;
    const local = subscriptions.filter(({ receiver }) => !receiver.isRemote);
    const first = local.find(one => isQueued(one, '') && !one.isRefused)?.receiver;
    if (first === undefined) return null;
    const unreported = local.flatMap(one => one.parts ?? one).filter(one => !this.#full.has(one));
    if (unreported.length > 0) this.#report(unreported, size, first);
    return this.#charge(this.#owed.get(first), size) ? first : null;
  }

  /**
   * Gives a job to the member that a peer has chosen, if its group has no room on any home.
   * @returns whether the member has taken it
   */
  giveOwed(message: Message, member: Member): boolean {
    const { queueFullPolicy, queueGate, router } = this.#table.context;
    const { qos, size } = message;
    const group = router.groups.get(member.filter);
    if (qos === 0 || member.qos === 0 || member.isRefused || queueFullPolicy !== 'drop-newest')
      return false;
    if (!group || group.backlog?.hasRoomFor(size) || anyTakes(group.members, size, ''))
      return false;
    const owed = this.#owedToMembers.get(member) ?? { leftBytes: owedBytesMax };
    this.#owedToMembers.set(member, owed);
    this.#keepPolling();
    if (!this.#charge(owed, size)) return false;
    queueGate.owed = member.receiver;
    const isTaken = member.receiver.take(message, member);
    queueGate.owed = null;
    return isTaken;
  }

  /** Whether a full queue takes another message of this size. */
  #charge(owed: { leftBytes: number } | undefined, size: number): boolean {
    if (owed === undefined || this.#table.context.load.isOverloaded) return false;
    owed.leftBytes -= size + messageBytes + deliveryBytes;
    return owed.leftBytes >= 0;
  }

  /** A peer without a link refuses nothing, so its messages count as under way again. */
  onLinked(): void {
    for (const subscription of this.#full.keys()) this.#forget(subscription);
  }

  #report(subscriptions: readonly Subscription[], size: number, first: Receiver): void {
    for (const subscription of subscriptions) {
      this.#full.set(subscription, size);
      this.#local.countNoRoom(subscription, 1);
    }
    first.reportFullQueue?.();
    const owed = { leftBytes: this.#owed.get(first)?.leftBytes ?? owedBytesMax };
    this.#owed.set(first, owed);
    void this.#barriers.messagesReceived().then(() => {
      if (this.#owed.get(first) === owed) this.#owed.delete(first);
    });
    this.#keepPolling();
  }

  #forget(subscription: Subscription): void {
    this.#full.delete(subscription);
    this.#local.countNoRoom(subscription, -1);
  }

  #keepPolling(): void {
    const watched = this.#full.size + this.#owedToMembers.size;
    if (this.#isPolling || watched === 0) return;
    this.#isPolling = true;
    // Looking at very many queues must not take a noticeable part of the time.
    this.#table.timers.after(Math.max(pollMs, watched / 10), () => {
      this.#isPolling = false;
      for (const [one, size] of this.#full)
        if (one.position < 0 || anyTakes([one], size, '')) this.#forget(one);
      for (const one of this.#owedToMembers.keys())
        if (one.position < 0 || anyTakes([one], 1, '')) this.#owedToMembers.delete(one);
      this.#keepPolling();
    });
  }
}
