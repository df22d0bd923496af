/**
 * Connects a broker to its storage engine: the accept log for messages, the records of sessions and
 * wills, and recovery at start.
 */

import { ReasonCode } from '@godwit/protocol';
import type { Engine, EngineHealth } from '@godwit/storage';
import { brokerMark, writeBrokerMark } from '../format/broker-mark.ts';
import { EntryView } from '../format/entry-view.ts';
import type { HookRunner } from '../hooks/hook-runner.ts';
import type { AsyncHooks } from '../hooks/hooks.ts';
import type { Message } from '../message/message.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { Router } from '../routing/router.ts';
import type { Subscription } from '../routing/subscription.ts';
import { neverExpires, type Session } from '../session/session.ts';
import type { SessionStorage } from '../session/session-context.ts';
import type { PendingWill } from '../session/will.ts';
import type { QueueBounds } from '../settings/chosen-bounds.ts';
import { Acceptor, type AcceptorContext, type AcceptorHandlers } from './acceptor.ts';
import { BroadcastCache } from './broadcast-cache.ts';
import { type DurableParts, DurableSession, durableOf } from './durable-session.ts';
import { LateMessages } from './late-messages.ts';
import { Records, type RecordsContext } from './records.ts';
import { Recovery, type RecoveryContext } from './recovery.ts';
import { RetainedSaver } from './retained-saver.ts';
import { LongestAway } from './room/longest-away.ts';
import { type OverflowContext, Overflows } from './room/overflow.ts';
import { QueueQuotas } from './room/queue-quotas.ts';
import { TimeSaver } from './time-saver.ts';
import { UnstoredValues } from './unstored-values.ts';
import { HeldWills } from './wills/held-wills.ts';
import { WillStore } from './wills/will-store.ts';

interface DurabilityContext
  extends AcceptorContext,
    OverflowContext,
    RecordsContext,
    RecoveryContext {
  readonly chosenBounds: QueueBounds;
  readonly metrics: Metrics;
  readonly groups: { opening(filter: string): Promise<void> | undefined };
  readonly router: Router;
  readonly hooks: AsyncHooks;
  readonly hookRunner: HookRunner;
}

export class Durability implements SessionStorage<Session> {
  readonly engine: Engine;
  readonly acceptor: Acceptor;
  readonly records: Records;
  readonly late: LateMessages;
  readonly unstored: UnstoredValues;
  readonly wills: WillStore;
  readonly quotas: QueueQuotas;
  /** Null if the engine's log cannot have any. */
  readonly overflows: Overflows | null;
  readonly #parts: DurableParts;
  readonly #time: TimeSaver;
  readonly heldWills: HeldWills;
  /** Resolves when the sessions that have ended so far have passed on their shared messages. */
  redelivered: Promise<void> = Promise.resolve();
  readonly #retained: RetainedSaver;
  readonly #context: DurabilityContext;
  /** The number for the next durable session. */
  #nextNumber: number;
  #health: EngineHealth;
  /** Marks of ended sessions whose records are not removed yet. */
  readonly #ending: Map<number, Uint8Array>;
  /** Numbers of the sessions whose shared messages must not go to other members. */
  readonly #disowned = new Set<number>();
  readonly #scratch: Uint8Array;
  /** The callbacks that wait for room in the log, by waiter. */
  #waiting: Map<object, () => void>;
  /** The log has room again since this turn, so the messages that it refused are about to be stored. */
  #isRetrying = false;
  /** The stored data is loaded. */
  isRecovered = false;

  constructor(engine: Engine, context: DurabilityContext) {
    const { accepts, retained } = engine;
    this.engine = engine;
    this.#context = context;
    this.#retained = new RetainedSaver(
      accepts,
      retained,
      context.retained,
      context.wheel,
      () => this.acceptor.isUnsaved,
    );
    const handlers: AcceptorHandlers = {
      onRetained: (at, { message }, durableUpTo) => this.#retained.save(message, at, durableUpTo),
      onOrphan: view => {
        if (!this.#disowned.has(view.session)) this.#passOn(view, null);
      },
      onWill: (id, at) => this.wills.offered(id, at),
    };
    this.acceptor = new Acceptor(accepts, handlers, context);
    this.records = new Records(engine, context, session => this.#refuse(session));
    this.wills = new WillStore(engine);
    this.quotas = new QueueQuotas(
      accepts,
      this.acceptor.sessions,
      context.memory.bytes,
      context.chosenBounds,
    );
    this.overflows = Overflows.of(accepts, context, () => this.isFull);
    if (this.overflows !== null) this.quotas.overflows = this.overflows;
    const broadcasts = new BroadcastCache();
    const { acceptor, quotas } = this;
    const longestAway = new LongestAway(acceptor.sessions, quotas.total, context.clock);
    this.#parts = { log: accepts, quotas, broadcasts, longestAway, collector: acceptor };
    this.#time = new TimeSaver(context.clock, context.wheel, accepts);
    this.unstored = new UnstoredValues(context, this.acceptor, () => this.isFull);
    this.late = new LateMessages(context, this.acceptor, this.unstored, waiter =>
      this.room(waiter),
    );
    this.heldWills = new HeldWills(context);
    this.#nextNumber = brokerMark + 1;
    this.#health = 'stalled';
    this.#ending = new Map();
    this.#scratch = new Uint8Array(accepts.markBytesMax);
    this.#waiting = new Map();
    accepts.onMark((key, into) => this.#writeMark(key, into));
    context.memory.addCache(bytesMax => accepts.fitCache?.(bytesMax) ?? 0);
    context.memory.addCache(bytesMax => broadcasts.fit(bytesMax));
    accepts.onDrain(() => this.#hasRoom());
    engine.onHealth((health, cause) => {
      this.#health = health;
      if (health === 'failed') this.acceptor.hasFailed = true;
      context.clock.defer(() =>
        context.hookRunner.notify('onStorageHealth', null, () =>
          context.hooks.onStorageHealth?.(health, cause ?? undefined),
        ),
      );
      if (health === 'ready') this.#hasRoom();
    });
  }

  /** The engine's health. It is also `full` if only the accept log is full. */
  get health(): EngineHealth {
    return this.#health === 'ready' && this.acceptor.isFull ? 'full' : this.#health;
  }

  /** Nothing more can be stored for now. */
  get isFull(): boolean {
    return this.#health === 'full' || this.acceptor.isFull;
  }

  /** Whether a message that the full log has refused may still join the queues that it was routed to. */
  get mayRetry(): boolean {
    return this.isFull || this.#isRetrying;
  }

  /**
   * Starts the engine and loads its data. Rejects with `EngineError`.
   * @param publishWill publishes the restored wills
   * @param onRecovered runs when the data is loaded, before anything is published
   * @param onReady runs when the wills are loaded too, before any is published
   */
  async start(
    publishWill: (will: PendingWill) => void,
    onRecovered: () => Promise<void>,
    onReady: () => void,
  ): Promise<void> {
    const recovery = new Recovery(this.#context, this, this.#retained, publishWill);
    recovery.preload();
    await this.engine.start();
    this.#nextNumber = await recovery.run(this.#nextNumber);
    await onRecovered();
    await recovery.loadWills();
    // Entries offered before the start were refused, but not because the log is full.
    this.acceptor.isFull = false;
    this.#time.start();
    this.isRecovered = true;
    onReady();
    await recovery.resume();
  }

  /** Saves the time and stops the engine, waiting up to `graceMs` for pending writes. */
  stop(graceMs: number): Promise<void> {
    this.#time.stop();
    for (const { session } of this.acceptor.sessions.values())
      if (session.gap !== undefined) this.saveGap(session);
    this.unstored.store(Number.POSITIVE_INFINITY);
    return this.engine.stop(graceMs);
  }

  /**
   * Stores a subscription. Resolves when it is durable, or with false if there is no room.
   * @param wantsRetained the subscription is about to get the retained messages that it matches
   */
  subscribe(subscription: Subscription<Session>, wantsRetained: boolean): Promise<boolean> {
    if (wantsRetained && this.mayQueueRetained(subscription)) {
      this.records.oweFeed(subscription, this.acceptor.lastAt);
    }
    const written = this.records.putSubscription(subscription);
    // Without its queue, a balanced group would give a burst of messages to its first worker.
    const opening = this.#context.groups.opening(subscription.filter);
    return opening ? Promise.all([written, opening]).then(([hadRoom]) => hadRoom) : written;
  }

  /**
   * Whether a subscription may match a retained message that must be queued on disk. It tries one
   * step of the search, which spares most subscriptions a write.
   */
  mayQueueRetained({ filter, isStored }: Subscription): boolean {
    const { retained, clock, homes } = this.#context;
    if (!isStored) return false;
    if (homes?.isAlone === false) return true;
    if (!retained.mayMatch(filter, filter.includes('+') || filter.includes('#'))) return false;
    const [first] = retained.match(filter, clock);
    return first !== undefined;
  }

  feedCompletion(subscription: Subscription<Session>): (() => void) | undefined {
    return this.records.feedCompletion(subscription);
  }

  save(session: Session, canJoin = false): Promise<void> {
    return this.records.putSession(session, canJoin);
  }

  saveGap(session: Session): void {
    const { isConnected, expirySeconds, dueTick, clientId } = session;
    // A session that has no deadline yet, or is moving, would be stored with a wrong one.
    const hasDeadline = isConnected || expirySeconds === neverExpires || dueTick !== 0;
    if (hasDeadline && this.#context.homes?.serves(clientId) !== false)
      void this.records.putSession(session, true);
  }

  /** Ends a session whose first record found no room, so that its client does not rely on it. */
  #refuse(session: Session): void {
    const { metrics, sessions } = this.#context;
    metrics.sessionsRefused += 1;
    metrics.sessionsRefusedStorageFull += 1;
    session.outlet?.disconnect(ReasonCode.quotaExceeded);
    if (sessions.get(session.key) === session) sessions.end(session);
  }

  /**
   * Prepares a session for its client's Clean Start. A crash just after CONNACK may bring the session
   * back, and its packet identifiers would then make new messages pass for duplicates.
   * @returns false if a full disk holds up the log
   */
  prepareCleanStart(session: Session): boolean | Promise<boolean> {
    const durable = durableOf(session);
    if (!durable?.hasInbound) return true;
    if (this.isFull && this.acceptor.isUnsaved) return false;
    return new Promise(resolve => durable.releaseAllInbound(() => resolve(true)));
  }

  /** Makes a new session durable. */
  begin(session: Session): void {
    this.adopt(session, this.#nextNumber);
    this.#nextNumber += 1;
  }

  /** Makes a session durable under a given number, such as one from an earlier run. */
  adopt(session: Session, number: number): DurableSession {
    const durable = new DurableSession(session, number, this.#parts);
    session.makeDurable(durable);
    this.acceptor.sessions.add(durable);
    return durable;
  }

  /**
   * Removes the stored data of a session that has ended.
   * @param isReplaced a new session of the client takes over the record
   */
  end(session: Session, isReplaced: boolean): void {
    const durable = durableOf(session);
    if (durable === null) return;
    const subscribed = Array.from(session.subscriptions.values(), ({ filter }) => filter);
    const filters = [...subscribed, ...session.withdrawn];
    this.#ending.set(durable.number, this.#markOf(durable));
    const shared: [at: number, offset: number][] = [];
    this.acceptor.sessions.delete(durable.number);
    durable.clear((at, offset) => {
      if (this.#disowned.has(durable.number)) this.engine.accepts.release(at);
      else shared.push([at, offset]);
    });
    if (shared.length === 0) {
      this.#remove(session, filters, isReplaced);
      return;
    }
    // Keep the record until other members have the messages, so that a crash loses none.
    const done = this.#redeliver(session, shared).then(isDone => {
      if (!isDone) return;
      const next = this.#context.sessions.get(session.key);
      this.#remove(session, filters, isReplaced || (next !== undefined && next.durable !== null));
    });
    this.redelivered = this.redelivered.then(() => done);
  }

  /** Call this right before ending a session whose messages are now another home's. */
  disown(session: Session): void {
    const { number } = session.durable!;
    this.#disowned.add(number);
    this.engine.accepts.settle(() => this.#disowned.delete(number));
  }

  /** Stores or removes a retained message without an entry in the accept log. */
  writeRetained(topic: string, message: Message | null): Promise<void> {
    return this.#retained.replace(topic, message);
  }

  /** Removes the records of revoked subscriptions after the session's queue has emptied. */
  forgetWithdrawn(session: Session, filters: Iterable<string>): void {
    // Wait until the empty queue is durable.
    this.engine.accepts.settle(() => {
      for (const filter of filters) {
        if (session.subscriptions.get(filter) !== undefined) continue;
        if (session.withdrawn.has(filter)) continue;
        this.records.removeSubscription(session, filter).catch(() => {});
      }
    });
  }

  #remove(session: Session, filters: readonly string[], isReplaced: boolean): void {
    const { number } = session.durable!;
    // The mark goes last. A session recovered without it would repeat its QoS 2 messages.
    void this.records.removeSession(session, filters, isReplaced).then(() => {
      this.#ending.delete(number);
      this.engine.accepts.forget(number);
    });
  }

  /** A copy of the session's current mark. */
  #markOf(durable: DurableSession): Uint8Array {
    const length = durable.writeMark(this.#scratch);
    return this.#scratch.slice(0, length);
  }

  /**
   * Passes an ended session's shared messages to other members of their groups.
   * @returns false if the engine failed meanwhile
   */
  async #redeliver(
    session: Session,
    shared: readonly (readonly [number, number])[],
  ): Promise<boolean> {
    const log = this.engine.accepts;
    const view = new EntryView();
    for (const [at, offset] of shared) {
      const bytes = log.read(at);
      try {
        view.read(bytes instanceof Uint8Array ? bytes : await bytes);
      } catch {
        return false;
      }
      view.targetAt(offset);
      this.#passOn(view, session);
      log.release(at);
    }
    return true;
  }

  /** Passes the message to another member of the current target's shared subscription. */
  #passOn(view: EntryView, from: Session | null): void {
    const { router, clock } = this.#context;
    view.readMessage();
    router.redeliver(view.message.copy(), view.share!, from, clock.steadyMs());
  }

  /** Removes the record of a will that was published or refused. */
  published(will: PendingWill): void {
    this.wills.remove(will.id);
  }

  /**
   * Resolves when the log may have room again, or when {@link leave} is called.
   * @param waiter identifies the caller, which may have only one wait at a time
   */
  room(waiter: object): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.set(waiter, resolve);
    return promise;
  }

  /** Ends a wait early, so that the message of a waiter that has gone is not kept in memory. */
  leave(waiter: object): void {
    this.#waiting.get(waiter)?.();
    this.#waiting.delete(waiter);
  }

  #hasRoom(): void {
    this.acceptor.isFull = false;
    if (this.#health === 'full') return;
    if (this.#waiting.size > 0) {
      this.#isRetrying = true;
      this.#context.clock.defer(() => {
        this.#isRetrying = false;
      });
    }
    this.#retained.retry();
    this.wills.retry();
    this.records.retry();
    const waiting = this.#waiting;
    this.#waiting = new Map();
    for (const resolve of waiting.values()) resolve();
    this.unstored.storeSoon();
  }

  #writeMark(key: number, into: Uint8Array): number {
    if (key === brokerMark) {
      const { clock, retained } = this.#context;
      return writeBrokerMark(into, {
        retainedUpTo: this.#retained.savedUpTo,
        anchor: clock.anchor(),
        accountSeed: retained.accounts.seed,
      });
    }
    const ending = this.#ending.get(key);
    if (ending === undefined) return this.acceptor.sessions.get(key)!.writeMark(into);
    into.set(ending);
    return ending.length;
  }
}
