/**
 * Lets a session's queue stand still at a message of a suspended subscription, because the right may
 * return. The queue keeps its order, so the wait is short if allowed messages are behind. The time
 * runs whether or not the client is connected. Once it is over, the queue drops its forbidden messages,
 * or passes them to their groups, until the client's rights change. See docs/adr/0072-suspended-rights.md.
 */
import { topicMatchesFilter } from '@godwit/protocol';
import type { Message } from '../../message/message.ts';
import { splitFilter } from '../../routing/split-filter.ts';
import type { Member, Subscription } from '../../routing/subscription.ts';
import { Deadline } from '../../time/timer-wheel.ts';
import type { QueueContext, QueueOwner } from '../session-queue.ts';
import type { WorkerWindow } from '../worker-window.ts';
import { permissionFiltersIn, type Subscriber } from './withdrawn.ts';

/** Upper bound on the time for which a queue or a group's backlog waits for a right. */
export const rightWaitMsMax = 86_400_000;
/** Upper bound on the time for which forbidden messages hold up allowed ones. */
const holdUpMsMax = 30_000;
/** The time between two looks at a wait. All homes learn of new rules within this time. */
const reviewMs = 2000;

/** A session as its wait sees it. */
interface Waiter extends QueueOwner, Subscriber {
  readonly context: QueueContext & {
    readonly sessions: { readonly rightWaits: Map<unknown, RightWait> };
  };
  readonly worker: WorkerWindow | null;
  fedTopics(subscription: Subscription): string[] | null;
}

/** The wait of a session that has met a forbidden message; null if its client waits for no rights. */
export function waitOf(session: Waiter): RightWait | null {
  const { rightWaits } = session.context.sessions;
  if (!rightWaits.has(session) && session.outlet?.waitsForRight?.())
    rightWaits.set(session, new RightWait(session));
  return rightWaits.get(session) ?? null;
}

export class RightWait extends Deadline {
  readonly #session: Waiter;
  /** When the queue first stopped for a missing right; null while it does not wait. */
  #sinceMs: number | null = null;
  /** The bound is reached, so the forbidden messages go. */
  #isOver = false;
  /** New rules have prolonged the wait. That happens once, or frequent changes would never let it end. */
  #isProlonged = false;
  /** The queue's `added` at the last stop. */
  #addedAtStop = 0;
  #isReviewDue = false;
  /** A question to the hooks or a search of the queue is open. */
  #isBusy = false;
  /** The topic that was last found to be hidden by the receive filter alone, and the rules at that time. */
  #hidden = { topic: '', rulesVersion: -1 };
  /** The state of the queue and the rules at the last search that found no allowed message. */
  #searched = '';

  constructor(session: Waiter) {
    super();
    this.#session = session;
  }

  get isWaiting(): boolean {
    return this.#sinceMs !== null && !this.#isOver && this.#session.isConnected;
  }

  /** Begins the time anew, because the client has lost or regained a right. */
  restart(): void {
    this.#sinceMs = null;
    this.#isOver = false;
    this.#isProlonged = false;
    this.#searched = '';
  }

  /**
   * Counts the time from a recent change of the rules. Call it when the client returns, because its
   * right may have come back and gone again meanwhile.
   */
  followRules(): void {
    const { clock, hookRunner } = this.#session.context;
    const changedAtMs = hookRunner.rulesChangedAtMs;
    if (this.#sinceMs === null || changedAtMs <= this.#sinceMs) return;
    if (clock.monotonicMs() - changedAtMs >= holdUpMsMax) return;
    if (this.#isProlonged && !this.#isOver) return;
    this.restart();
    this.#sinceMs = changedAtMs;
    this.#isProlonged = true;
  }

  /**
   * Whether the queue must stop at a forbidden message.
   * @param groupFilter the group that could take the message instead, or null
   * @param isSuspended false if only the receive filter refuses the message
   */
  holds(
    message: Message,
    groupFilter: string | null,
    isResend: boolean,
    isSuspended: boolean,
  ): boolean {
    const { clock, hookRunner, wheel } = this.#session.context;
    const { topic, rulesVersion } = this.#hidden;
    const isHidden = topic === message.topic && rulesVersion === hookRunner.rulesVersion;
    if (this.#isOver || (isHidden && !isSuspended)) return false;
    const nowMs = clock.monotonicMs();
    this.#sinceMs ??= nowMs;
    const waitedMs = nowMs - this.#sinceMs;
    this.#isOver = waitedMs >= rightWaitMsMax || (waitedMs >= holdUpMsMax && this.#hasOtherWork());
    if (this.#isOver) return false;
    this.#addedAtStop = this.#session.queue.added;
    if (!this.#isReviewDue) wheel.set(this, reviewMs);
    this.#isReviewDue = true;
    // A wrong rule takes the right from all members, but not from all at the same moment.
    if (groupFilter !== null && waitedMs >= reviewMs && this.#hasOtherTaker(message, groupFilter))
      return false;
    if (this.#isBusy) return true;
    const state = `${this.#addedAtStop} ${isResend} ${hookRunner.rulesVersion}`;
    if (waitedMs >= holdUpMsMax && this.#searched !== state) void this.#search(state, isResend);
    else if (!isSuspended) void this.#ask(message.topic);
    return true;
  }

  /** Lets the queue try again. A queue that still waits sets the next review. */
  onDeadline(): void {
    const session = this.#session;
    this.#isReviewDue = false;
    session.advance();
    if (this.#isReviewDue || this.#isOver || !session.isConnected) return;
    // The forbidden messages have expired or gone to other members.
    if (session.queue.added - session.queue.length >= this.#addedAtStop) this.restart();
  }

  #hasOtherTaker(message: Message, groupFilter: string): boolean {
    const group = this.#session.context.router.groupOf(groupFilter);
    // Another home would drop a message that its member's receive filter refuses, unless it has a backlog.
    const mayLeaveHome =
      group?.backlog || this.#session.subscriptions.get(groupFilter)?.isSuspended;
    const couldTake = (one: Member): boolean =>
      one.receiver.isConnected &&
      (!one.receiver.isRemote || Boolean(mayLeaveHome)) &&
      one.receiver.accepts?.(message, one) !== false;
    return group?.members.some(couldTake) === true;
  }

  /** Groups, streams, work queues and retained messages wait outside the queue until it is empty. */
  #hasOtherWork(): boolean {
    const session = this.#session;
    if (session.worker?.backlogs.values().some(({ messages }) => messages > 0)) return true;
    for (const one of session.subscriptions.values())
      if (!one.isSuspended && (session.feeds?.of(one) || session.fedTopics(one) !== null))
        return true;
    return false;
  }

  /**
   * Lets the queue pass a topic if the subscriptions that bring it are still allowed. A receive filter
   * follows a wrong rule before they are suspended.
   */
  async #ask(topic: string): Promise<void> {
    const session = this.#session;
    const { rulesVersion } = session.context.hookRunner;
    const answers = Array.from(session.subscriptions.values()).flatMap(one =>
      (one.isSuspended ? [] : permissionFiltersIn(session, one))
        .filter(filter => topicMatchesFilter(topic, splitFilter(filter).filter))
        .map(filter => session.outlet!.maySubscribe!(filter, one.qos)),
    );
    this.#isBusy = true;
    const isAllowed = (await Promise.all(answers)).every(Boolean);
    this.#isBusy = false;
    if (!isAllowed) return;
    this.#hidden = { topic, rulesVersion };
    this.#sinceMs = null;
    session.advance();
  }

  /** Ends the wait if it holds up an allowed message. */
  async #search(state: string, includesInflight: boolean): Promise<void> {
    const session = this.#session;
    const [sinceMs, outlet] = [this.#sinceMs, session.outlet];
    this.#isBusy = true;
    const isFound = await session.queue
      .some(message => session.mayReceive(message), includesInflight)
      // A message has left the queue meanwhile, so the next review searches again.
      .catch(() => null);
    this.#isBusy = false;
    // The session of an offline client allows all topics.
    if (isFound === null || sinceMs !== this.#sinceMs || outlet !== session.outlet) return;
    this.#isOver = isFound;
    this.#searched = state;
    if (isFound) session.advance();
  }
}
