/**
 * The messages that wait for a group on one home, in memory or stored. Each queue is that of a
 * session without a client, so it has a session's limits, expiry and share of the memory.
 */
import { Accepted } from '../durable/acceptor.ts';
import type { DurableSession } from '../durable/durable-session.ts';
import type { GroupStore } from '../durable/group-store.ts';
import { EntryView } from '../format/entry-view.ts';
import { groupOwner } from '../format/session-record.ts';
import { Message } from '../message/message.ts';
import type { Member } from '../routing/subscription.ts';
import type { StoredDelivery } from '../session/delivery.ts';
import type { MemoryQueue } from '../session/memory-queue.ts';
import { OfferOutcome } from '../session/outcome.ts';
import { neverExpires, Session } from '../session/session.ts';
import type { Lender } from '../session/worker-window.ts';
import type { GroupContext } from './group-context.ts';

export interface JobQueue {
  readonly holder: Session;
  /** The messages that a worker could get now. */
  readonly waiting: number;
  /** The messages that no worker has, including those that are not durable yet. */
  readonly length: number;
  /** The numbers of the next message, of the oldest that is not done, and of the newest. */
  readonly nextNumber: number;
  readonly oldestNumber: number;
  readonly lastNumber: number;
  /** The value of `lastNumber` when a member last unsubscribed. */
  formerUpTo: number;
  /** @returns false if the queue or the disk is full */
  add(message: Message): boolean;
  /** The next message; null if there is none, or it has to come from the disk first. */
  peek(): Message | null;
  /** Gives the next message to a member. @returns false if it stays */
  give(message: Message, member: Member): boolean;
  /** Puts the next message at the end. @returns false if the disk is full */
  rotate(message: Message): boolean;
  /** Forgets the next message. */
  drop(): void;
}

export class MemoryJobs implements JobQueue {
  readonly holder: Session;
  formerUpTo = 0;
  readonly #context: GroupContext;
  readonly #queue: MemoryQueue;

  constructor(context: GroupContext, filter: string) {
    this.holder = context.sessions.standIn(filter);
    this.holder.owner = groupOwner;
    this.holder.expirySeconds = neverExpires;
    this.#context = context;
    this.#queue = this.holder.queue as MemoryQueue;
  }

  get waiting(): number {
    return this.#queue.length;
  }

  get length(): number {
    return this.#queue.length;
  }

  get nextNumber(): number {
    return this.#queue.added - this.#queue.length + 1;
  }

  get oldestNumber(): number {
    return this.length === 0 ? Number.POSITIVE_INFINITY : this.nextNumber;
  }

  get lastNumber(): number {
    return this.#queue.added;
  }

  add(message: Message): boolean {
    if (!this.#queue.hasRoomFor(message.size)) return false;
    return this.#queue.take(message, 1, false, null, null) === OfferOutcome.accepted;
  }

  peek(): Message | null {
    return this.#queue.first(1)[0]?.message ?? null;
  }

  give(message: Message, member: Member): boolean {
    const take = (): boolean => member.receiver.take(message, member);
    if (handOver(this.#context, message, take, null, 0) === Accepted.refused) return false;
    this.drop();
    return true;
  }

  rotate(): boolean {
    this.#queue.rotate();
    return true;
  }

  drop(): void {
    this.#queue.dropOldest();
  }
}

export class StoredJobs implements JobQueue, Lender {
  readonly holder: Session;
  readonly #context: GroupContext;
  readonly #durable: DurableSession;
  readonly #store: GroupStore;
  /** The message that was read last, by its position in the log. It is null during the read. */
  #read: { readonly at: number; message: Message | null } | null = null;

  /** @param onChange is called when {@link peek} may have a new answer */
  constructor(context: GroupContext, durable: DurableSession, onChange: () => void) {
    this.holder = durable.session;
    this.#context = context;
    this.#durable = durable;
    this.#store = durable.groupStore;
    this.#store.onChange = onChange;
  }

  get waiting(): number {
    return this.#store.waiting;
  }

  get length(): number {
    return this.#durable.queue.length + this.#store.recalled;
  }

  get nextNumber(): number {
    return this.#store.next?.number ?? Number.POSITIVE_INFINITY;
  }

  get oldestNumber(): number {
    const { length, waiting, nextNumber } = this.#durable.queue;
    const queued = waiting.length > 0 ? waiting.number : nextNumber - length;
    return Math.min(this.#store.oldestOut, length === 0 ? Number.POSITIVE_INFINITY : queued);
  }

  get lastNumber(): number {
    return this.#durable.queue.nextNumber - 1;
  }

  get formerUpTo(): number {
    return this.#store.formerUpTo;
  }

  set formerUpTo(number: number) {
    this.#store.formerUpTo = number;
    this.#durable.progressed();
  }

  add(message: Message): boolean {
    const { usage } = this.#context.durability!.engine.accepts;
    // QoS 2 cannot be lent and leaves this queue only by a new entry, so it must leave room in the log.
    if (message.qos === 2 && usage !== undefined && 2 * usage.entryBytes > usage.capacityBytes)
      return false;
    return this.#durable.queue.hasRoomWithoutDrop(message.size) && this.#append(message);
  }

  peek(): Message | null {
    const at = this.#store.next?.at;
    if (at === undefined) return null;
    if (this.#read?.at === at) return this.#read.message;
    const bytes = this.#context.durability!.engine.accepts.read(at);
    if (bytes instanceof Uint8Array) return messageOf(bytes);
    const read = { at, message: null as Message | null };
    this.#read = read;
    bytes.then(
      entry => {
        read.message = messageOf(entry).kept();
        this.#store.onChange();
      },
      // The engine itself reports a failed read, and the next tick reads again.
      () => (this.#read = null),
    );
    return null;
  }

  give(message: Message, member: Member): boolean {
    const { receiver } = member;
    const qos = Math.min(message.qos, member.qos);
    if (receiver instanceof Session && qos > 0) {
      if (qos === 2 && !receiver.isDurable)
        return this.#giveForGood(message.kept(), receiver, member);
      const needsLoan = !receiver.isDurable || this.#context.durability!.isFull;
      if (qos === 1 && needsLoan) return this.#lend(message, receiver, member);
      // A fast worker gets loans to save a write. A slow one keeps its long jobs over a reconnect.
      if (qos === 1 && receiver.worker?.isFast && !this.#store.isCrowded) {
        if (this.#lend(message, receiver, member)) return true;
        if (canBorrowSoon(receiver, member)) return false;
      }
    }
    if (member.receiver.isRemote && this.#context.durability!.isFull) return false;
    return this.#handOver(message, () => receiver.take(message, member, true));
  }

  rotate(message: Message): boolean {
    return this.#handOver(message, () => this.#append(message));
  }

  drop(): void {
    this.#store.done(this.#takeOut());
  }

  done({ number }: StoredDelivery): void {
    this.#store.done(number);
  }

  recall({ number }: StoredDelivery): void {
    this.#context.metrics.messagesReassigned += 1;
    this.#store.recall(number);
  }

  #append(message: Message): boolean {
    return this.#durable.store(message, 1, false, null, null);
  }

  #takeOut(): number {
    this.#read = null;
    return this.#store.takeOut();
  }

  #handOver(message: Message, take: () => boolean): boolean {
    const accepted = handOver(this.#context, message, take, this.#durable, this.nextNumber);
    if (accepted === Accepted.refused) return false;
    if (accepted === Accepted.offered) this.#takeOut();
    else this.drop();
    return true;
  }

  /** A loan needs no entry, so it also empties a full disk. */
  #lend(message: Message, { worker }: Session, member: Member): boolean {
    const loan = { lender: this, delivery: this.#store.next! };
    if (!worker?.borrow(message, member, loan)) return false;
    this.#takeOut();
    return true;
  }

  /** The disk forgets the message first, so no other worker gets it after a crash. [MQTT-4.8.2-5] */
  #giveForGood(message: Message, session: Session, member: Member): boolean {
    const { router, clock } = this.#context;
    const { worker } = session;
    if (worker === null) return false;
    worker.promised += 1;
    this.drop();
    this.#durable.settle(() => {
      worker.promised -= 1;
      if (!session.isConnected || !session.take(message, member))
        router.redeliver(message, member.filter, session, clock.steadyMs());
    });
    return true;
  }
}

/**
 * Whether only the group's own messages keep a worker busy. A loan needs an empty queue, so among
 * other messages a job has to queue up, or it would never get its turn.
 */
function canBorrowSoon({ takesMore, worker, queue }: Session, { filter }: Member): boolean {
  return !takesMore && worker!.hasOnlyJobsOf(filter, queue);
}

/**
 * Writes one entry for the receiver that `take` finds. The entry also names the message's `number`
 * in the stored queue `from`.
 * @returns `refused` also if `take` has failed
 */
function handOver(
  { durability, homes }: GroupContext,
  message: Message,
  take: () => boolean,
  from: DurableSession | null,
  number: number,
): Accepted {
  durability?.acceptor.begin(message);
  const isTaken = take();
  homes?.forwardJob(message);
  const accepted = durability?.acceptor.commitHandOver(message, from, number);
  return isTaken ? (accepted ?? Accepted.notNeeded) : Accepted.refused;
}

/** The message points into the entry, and is copied only for a receiver that keeps it in memory. */
function messageOf(bytes: Uint8Array): Message {
  const entry = new EntryView(new Message('passing'));
  entry.read(bytes);
  entry.readMessage();
  return entry.message;
}
