/**
 * Lets a session's queue stand still at a message whose right has gone since it was queued, because
 * the right may return. The queue keeps its order, so the wait is short if allowed messages are behind.
 * Once the wait is over, the queue drops its forbidden messages, or passes them to their groups.
 * See docs/adr/0072-suspended-rights.md.
 */
import type { Message } from '../../message/message.ts';
import type { Member, Subscription } from '../../routing/subscription.ts';
import { Deadline } from '../../time/timer-wheel.ts';
import type { QueueContext, QueueOwner } from '../session-queue.ts';
import type { SubscriptionSet } from '../subscription-set.ts';
import type { WorkerWindow } from '../worker-window.ts';

/** Upper bound on the time for which a queue or a group's backlog waits for a right. */
export const rightWaitMsMax = 86_400_000;
/** Upper bound on the time for which forbidden messages hold up allowed ones. */
const holdUpMsMax = 30_000;
/** The time between two looks at a wait. All homes learn of new rules within this time. */
const reviewMs = 2000;

/** A session as its wait sees it. */
interface Waiter extends QueueOwner {
  readonly context: QueueContext & {
    readonly sessions: { readonly rightWaits: Map<unknown, RightWait>; get(key: string): unknown };
  };
  readonly key: string;
  readonly subscriptions: SubscriptionSet;
  readonly withdrawn: ReadonlySet<string>;
  readonly worker: WorkerWindow | null;
  readonly feeds: { of(subscription: Subscription): unknown } | null;
  fedTopics(subscription: Subscription): string[] | null;
}

/** Whether a session's queue must stop at a forbidden message; see {@link RightWait.holds}. */
export function mustWait(
  session: Waiter,
  message: Message,
  groupFilter: string | null,
  isResend: boolean,
): boolean {
  const wait = session.context.sessions.rightWaits.get(session);
  if (wait !== undefined && !wait.isOutdated) return wait.holds(message, groupFilter, isResend);
  if (wait !== undefined) session.context.wheel.clear(wait);
  session.context.sessions.rightWaits.delete(session);
  if (!session.outlet?.waitsForRight?.()) return false;
  return new RightWait(session).holds(message, groupFilter, isResend);
}

export class RightWait extends Deadline {
  /** The topic of the message that the queue has stopped at last. */
  topic = '';
  /** The bound is reached, so the forbidden messages go. */
  isOver = false;
  readonly #session: Waiter;
  readonly #sinceMs: number;
  /** The queue's `added` when the wait began. */
  readonly #addedBefore: number;
  /** The queue's `added` at the last review. Each later message was allowed when it came. */
  #addedAtReview: number;
  /** The number of the session's withdrawn filters at the last review before the wait was over. */
  #withdrawnFilters = 0;
  #heldUpSinceMs = Number.POSITIVE_INFINITY;
  /** The queue has met a forbidden message since the last review. */
  #isMet = false;
  /** The messages in flight wait for their resend, so they may be held up too. */
  #isResending = false;
  /** What the last search for an allowed message has assumed, and the topic that it has found. */
  #search = { key: '', isRunning: false, topic: '' };

  constructor(session: Waiter) {
    super();
    const { clock, sessions, wheel } = session.context;
    this.#session = session;
    this.#sinceMs = clock.monotonicMs();
    this.#addedBefore = session.queue.added;
    this.#addedAtReview = session.queue.added;
    sessions.rightWaits.set(session, this);
    wheel.set(this, reviewMs);
  }

  /** The wait is over, but the client has lost a further subscription, whose messages get a wait of their own. */
  get isOutdated(): boolean {
    return this.isOver && this.#session.withdrawn.size > this.#withdrawnFilters;
  }

  /**
   * Whether the queue must stop at a forbidden message.
   * @param groupFilter the group that could take the message instead, or null
   */
  holds(message: Message, groupFilter: string | null, isResend: boolean): boolean {
    const { clock, router } = this.#session.context;
    this.topic = message.topic;
    this.#isMet = true;
    this.#isResending ||= isResend;
    if (this.isOver) return false;
    // A wrong rule takes the right from all members, but not from all at the same moment.
    if (groupFilter === null || clock.monotonicMs() - this.#sinceMs < reviewMs) return true;
    const group = router.groupOf(groupFilter);
    // Another home would drop a message that its member's receive filter refuses, unless it has a backlog.
    const mayLeaveHome =
      group?.backlog || this.#session.subscriptions.get(groupFilter)?.isSuspended;
    const couldTake = (one: Member): boolean =>
      one.receiver.isConnected &&
      (!one.receiver.isRemote || Boolean(mayLeaveHome)) &&
      one.receiver.accepts?.(message, one) !== false;
    return !group?.members.some(couldTake);
  }

  onDeadline(): void {
    const session = this.#session;
    const { sessions, wheel } = session.context;
    const { added, length } = session.queue;
    const hasPassed = session.isConnected && !this.#isMet && added - length >= this.#addedBefore;
    const hasEnded = sessions.get(session.key) !== session || session.load === 0;
    if (hasEnded || hasPassed || session.mayReceive(this)) sessions.rightWaits.delete(session);
    else {
      // An offline client may have its right again when it returns.
      if (session.isConnected && !this.isOver) this.#checkBounds();
      this.#isMet = false;
      wheel.set(this, reviewMs);
    }
    session.advance();
  }

  #checkBounds(): void {
    const nowMs = this.#session.context.clock.monotonicMs();
    this.#heldUpSinceMs = this.#holdsUp() ? Math.min(this.#heldUpSinceMs, nowMs) : Infinity;
    this.#withdrawnFilters = this.#session.withdrawn.size;
    // A further right may have gone, and then nothing allowed is held up any more.
    const hasHeldUp = !this.#search.isRunning && nowMs >= this.#heldUpSinceMs + holdUpMsMax;
    this.isOver = hasHeldUp || nowMs >= this.#sinceMs + rightWaitMsMax;
  }

  /** Whether the client would get an allowed message if the queue went on. */
  #holdsUp(): boolean {
    const session = this.#session;
    const { queue, worker, feeds } = session;
    const hasGrown = queue.added > this.#addedAtReview;
    this.#addedAtReview = queue.added;
    // Groups, streams, work queues and retained messages wait outside the queue until it is empty.
    if (worker?.backlogs.values().some(({ messages }) => messages > 0)) return true;
    for (const one of session.subscriptions.values())
      if (!one.isSuspended && (feeds?.of(one) || session.fedTopics(one) !== null)) return true;
    return this.#hasAllowedMessage() || hasGrown;
  }

  /** Whether a queued message is allowed now. During a search, the answer of the last review holds. */
  #hasAllowedMessage(): boolean {
    const session = this.#session;
    const last = this.#search;
    if (last.topic !== '' && session.mayReceive(last)) return true;
    const key = `${this.#isResending} ${session.withdrawn.size} ${session.queue.added}`;
    if (!last.isRunning && (key !== last.key || last.topic !== '')) {
      const search = { key, isRunning: true, topic: '' };
      const isAllowed = (message: Message): boolean => {
        if (session.mayReceive(message)) search.topic = message.topic;
        return search.topic !== '';
      };
      this.#search = search;
      void session.queue
        .some(isAllowed, this.#isResending)
        // A message has left the queue meanwhile, so the next review searches again.
        .catch(() => (search.key = ''))
        .then(() => (search.isRunning = false));
    }
    return this.#search.isRunning && this.#heldUpSinceMs < Infinity;
  }
}
