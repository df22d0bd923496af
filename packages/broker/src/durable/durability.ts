/**
 * What a broker with a storage engine has beside one without: the log that answers for messages,
 * the records of what must survive, and how both come back when it starts.
 */
import { ReasonCode } from '@godwit/protocol';
import type { Engine, EngineHealth } from '@godwit/storage';
import { brokerMark, writeBrokerMark } from '../format/broker-mark.ts';
import { EntryView } from '../format/entry-format.ts';
import type { HookRunner } from '../hooks/hook-runner.ts';
import type { AsyncHooks } from '../hooks/hooks.ts';
import { machineBytes } from '../load/memory-use.ts';
import type { Metrics } from '../metrics/metrics.ts';
import type { Router } from '../routing/router.ts';
import type { Subscription } from '../routing/subscription.ts';
import type { Session } from '../session/session.ts';
import type { SessionStorage } from '../session/session-context.ts';
import type { PendingWill } from '../session/will.ts';
import { Acceptor, type AcceptorContext, type AcceptorHandlers } from './acceptor.ts';
import { DurableSession, durableOf } from './durable-session.ts';
import { HeldWills } from './held-wills.ts';
import { LateMessages } from './late-messages.ts';
import { QueueShares } from './queue-shares.ts';
import { Records, type RecordsContext } from './records.ts';
import { Recovery, type RecoveryContext } from './recovery.ts';
import { RetainedSaver } from './retained-saver.ts';
import { TimeSaver } from './time-saver.ts';
import { WillStore } from './will-store.ts';

interface DurabilityContext extends AcceptorContext, RecordsContext, RecoveryContext {
  readonly metrics: Metrics;
  readonly router: Router;
  readonly hooks: AsyncHooks;
  readonly hookRunner: HookRunner;
}

export class Durability implements SessionStorage<Session> {
  readonly engine: Engine;
  readonly acceptor: Acceptor;
  readonly records: Records;
  readonly late: LateMessages;
  readonly wills: WillStore;
  readonly shares: QueueShares;
  readonly #time: TimeSaver;
  readonly heldWills: HeldWills;
  readonly #retained: RetainedSaver;
  readonly #context: DurabilityContext;
  /** Of the next session that is to be durable. */
  #nextNumber: number;
  #health: EngineHealth;
  /** Marks of sessions that have ended and are still on record. */
  readonly #ending: Map<number, Uint8Array>;
  readonly #scratch: Uint8Array;
  /** Wait for room in the log. */
  #waiting: Map<object, () => void>;

  constructor(engine: Engine, context: DurabilityContext) {
    const { accepts, retained } = engine;
    this.engine = engine;
    this.#context = context;
    this.#retained = new RetainedSaver(accepts, retained, context.retained);
    const handlers: AcceptorHandlers = {
      onRetained: (at, { message }) => this.#retained.save(message, at),
      onOrphan: view => this.#passOn(view, null),
      onWill: (id, at) => this.wills.offered(id, at),
    };
    this.acceptor = new Acceptor(accepts, handlers, context);
    this.records = new Records(engine, context, session => this.#refuse(session));
    this.wills = new WillStore(engine);
    this.shares = new QueueShares(accepts, this.acceptor.sessions, machineBytes());
    this.#time = new TimeSaver(context.clock, context.wheel, accepts);
    this.late = new LateMessages(context, this.acceptor, waiter => this.room(waiter));
    this.heldWills = new HeldWills(context.wheel);
    this.#nextNumber = brokerMark + 1;
    this.#health = 'stalled';
    this.#ending = new Map();
    this.#scratch = new Uint8Array(accepts.markBytesMax);
    this.#waiting = new Map();
    accepts.onMark((key, into) => this.#writeMark(key, into));
    accepts.onDrain(() => this.#hasRoom());
    engine.onHealth(health => {
      this.#health = health;
      context.clock.defer(() =>
        context.hookRunner.notify('onStorageHealth', null, () =>
          context.hooks.onStorageHealth?.(health),
        ),
      );
      if (health === 'ready') this.#hasRoom();
    });
  }

  /** How the engine is; `full` also while the log alone takes nothing. */
  get health(): EngineHealth {
    return this.#health === 'ready' && this.acceptor.isFull ? 'full' : this.#health;
  }

  /** Nothing more can be stored for now. */
  get isFull(): boolean {
    return this.#health === 'full' || this.acceptor.isFull;
  }

  /**
   * Opens the engine's data and takes over what it holds. Rejects with `EngineError`.
   * @param publishWill for wills whose connections ended with the broker
   * @param onRecovered runs when the data is loaded, before anything is published
   */
  async start(
    publishWill: (will: PendingWill) => void,
    onRecovered: () => Promise<void>,
  ): Promise<void> {
    await this.engine.start();
    const recovery = new Recovery(this.#context, this, this.#retained, publishWill);
    this.#nextNumber = await recovery.run(this.#nextNumber);
    await onRecovered();
    await recovery.loadWills();
    // What was offered before now had no log to go to; that tells nothing of its room.
    this.acceptor.isFull = false;
    this.#time.start();
    recovery.resume();
  }

  /** Saves the time and stops the engine, waiting up to `graceMs` for pending writes. */
  stop(graceMs: number): Promise<void> {
    this.#time.stop();
    return this.engine.stop(graceMs);
  }

  /**
   * Stores a subscription. Resolves when it is durable, or with false if there is no room.
   * @param wantsRetained the subscription is about to get the retained messages that it matches
   */
  subscribe(subscription: Subscription<Session>, wantsRetained: boolean): Promise<boolean> {
    if (wantsRetained && subscription.isStored && this.#mayMatchRetained(subscription.filter)) {
      this.records.oweFeed(subscription, this.acceptor.lastAt);
    }
    return this.records.putSubscription(subscription);
  }

  /** Tries one step of the search, which spares most subscriptions a second write. */
  #mayMatchRetained(filter: string): boolean {
    const { retained, clock } = this.#context;
    const [first] = retained.match(filter, clock);
    return first !== undefined;
  }

  feedCompletion(subscription: Subscription<Session>): (() => void) | undefined {
    return this.records.feedCompletion(subscription);
  }

  save(session: Session): Promise<void> {
    return this.records.putSession(session);
  }

  /** Ends a session whose first record found no room, so that its client does not rely on it. */
  #refuse(session: Session): void {
    const { metrics, sessions } = this.#context;
    metrics.sessionsRefused += 1;
    session.outlet?.disconnect(ReasonCode.quotaExceeded);
    if (sessions.get(session.clientId) === session) sessions.end(session);
  }

  /** Makes a new session durable. */
  begin(session: Session): void {
    this.adopt(session, this.#nextNumber);
    this.#nextNumber += 1;
  }

  /** Makes a session durable that had its number in an earlier run. */
  adopt(session: Session, number: number): DurableSession {
    const durable = new DurableSession(
      session,
      number,
      this.engine.accepts,
      this.shares,
      this.acceptor,
    );
    session.makeDurable(durable);
    this.acceptor.sessions.set(number, durable);
    return durable;
  }

  /**
   * The session has ended: nothing of it is kept.
   * @param isReplaced another session of the client takes its place on record
   */
  end(session: Session, isReplaced: boolean): void {
    const durable = durableOf(session);
    if (durable === null) return;
    const subscribed = Array.from(session.subscriptions.values(), ({ filter }) => filter);
    const filters = [...subscribed, ...session.withdrawn];
    const mark = this.#markOf(durable);
    const shared: [at: number, offset: number][] = [];
    this.acceptor.sessions.delete(durable.number);
    durable.clear((at, offset) => shared.push([at, offset]));
    if (shared.length === 0) {
      this.#remove(session, filters, isReplaced);
      return;
    }
    // As long as others do not have it, the session is on record: so a crash loses nothing.
    this.#ending.set(durable.number, mark);
    void this.#redeliver(session, shared).then(isDone => {
      if (!isDone) return;
      this.#ending.delete(durable.number);
      const next = this.#context.sessions.get(session.clientId);
      this.#remove(session, filters, isReplaced || (next !== undefined && next.durable !== null));
    });
  }

  /** Nothing waits any more that came by `filters`, which were withdrawn. */
  forgetWithdrawn(session: Session, filters: Iterable<string>): void {
    // Not before it is durable that nothing waits.
    this.engine.accepts.settle(() => {
      for (const filter of filters) {
        if (session.subscriptions.get(filter) !== undefined) continue;
        if (session.withdrawn.has(filter)) continue;
        this.records.removeSubscription(session, filter).catch(() => {});
      }
    });
  }

  #remove(session: Session, filters: readonly string[], isReplaced: boolean): void {
    this.records.removeSession(session, filters, isReplaced);
    this.engine.accepts.forget(session.durable!.number);
  }

  /** The session's mark as it is now. */
  #markOf(durable: DurableSession): Uint8Array {
    const length = durable.writeMark(this.#scratch);
    return this.#scratch.slice(0, length);
  }

  /**
   * Gives what the session did not get to other members of its shared subscriptions.
   * @returns false when the engine failed meanwhile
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

  /** Gives the message to another member of the shared subscription that `view`'s target is of. */
  #passOn(view: EntryView, from: Session | null): void {
    const { router, clock } = this.#context;
    view.readMessage();
    router.redeliver(view.message.copy(), view.share!, from, clock.wallMs());
  }

  /** A will was published, or is not to be: it is not needed on record once that is durable. */
  published(will: PendingWill): void {
    this.wills.remove(will.id);
  }

  /**
   * Resolves when the log may have room again.
   * @param waiter waits for one thing at a time, until {@link leave} names it
   */
  room(waiter: object): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.set(waiter, resolve);
    return promise;
  }

  /** `waiter` is gone: what it waits with need not be kept until there is room. */
  leave(waiter: object): void {
    this.#waiting.get(waiter)?.();
    this.#waiting.delete(waiter);
  }

  #hasRoom(): void {
    this.acceptor.isFull = false;
    if (this.#health === 'full') return;
    this.#retained.retry();
    this.wills.retry();
    this.records.retry();
    const waiting = this.#waiting;
    this.#waiting = new Map();
    for (const resolve of waiting.values()) resolve();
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
