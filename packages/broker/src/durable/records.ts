/** Decides when the records of sessions and subscriptions are written, and retries on a full disk. */
import { type Engine, EngineError } from '@godwit/storage';
import type { AttributeTable } from '../attributes/attribute-table.ts';
import { subscriptionKey, writeSession, writeSubscription } from '../format/session-record.ts';
import type { Subscription } from '../routing/subscription.ts';
import { neverExpires, type Session } from '../session/session.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { type TimerWheel, tickMs } from '../time/timer-wheel.ts';
import { durableOf } from './durable-session.ts';

export interface RecordsContext {
  readonly clock: SteadyClock;
  readonly wheel: TimerWheel;
  readonly attributes: AttributeTable<Session>;
}

export class Records {
  readonly #engine: Engine;
  readonly #context: RecordsContext;
  readonly #onRefused: (session: Session) => void;
  /** Subscriptions that are owed retained messages. Each SUBSCRIBE makes a new value. */
  readonly #feeds: WeakMap<Subscription<Session>, { readonly after: number }>;
  /** Subscriptions whose feed is complete, but whose record found no room to say so. */
  readonly #unsavedFeeds: Set<Subscription<Session>>;
  /** Sessions whose record is out of date, since there was no room. */
  readonly #unsaved: Set<Session>;
  /** The latest write of any session's record. */
  #lastPut: Promise<void> | undefined;

  /** @param onRefused is called if the first record of a session finds no room */
  constructor(engine: Engine, context: RecordsContext, onRefused: (session: Session) => void) {
    this.#engine = engine;
    this.#context = context;
    this.#onRefused = onRefused;
    this.#feeds = new WeakMap();
    this.#unsavedFeeds = new Set();
    this.#unsaved = new Set();
  }

  /** Writes a session's current state, unless it has ended. Never rejects. */
  putSession(session: Session): Promise<void> {
    const context = this.#context;
    const durable = durableOf(session)!;
    if (durable.isOver) return Promise.resolve();
    const { expirySeconds, outlet, dueTick, owner } = session;
    const isEndless = outlet !== null || expirySeconds === neverExpires;
    // Part of the expiry interval may already have passed.
    const leftMs = Math.min(expirySeconds * 1000, (dueTick - context.wheel.tick) * tickMs);
    const expiresAtMs = isEndless ? 0 : context.clock.wallMs() + leftMs;
    const attributes = context.attributes.of(session)?.toString() ?? '';
    const { number } = durable;
    const record = { number, expirySeconds, expiresAtMs, owner, attributes };
    this.#lastPut = this.#engine.sessions.put(session.clientId, writeSession(record));
    return this.#lastPut.then(
      () => {
        durable.isRecorded = true;
      },
      error => {
        if (!isFull(error) || durable.isOver) return;
        // A session with an earlier record lives on. Only its stored expiry is out of date.
        if (durable.isRecorded) this.#unsaved.add(session);
        else this.#onRefused(session);
      },
    );
  }

  /** Writes the records that found no room earlier. */
  retry(): void {
    const unsaved = [...this.#unsaved];
    this.#unsaved.clear();
    for (const session of unsaved) void this.putSession(session);
    for (const subscription of this.#unsavedFeeds) this.#rewrite(subscription);
    this.#unsavedFeeds.clear();
  }

  /**
   * Removes the records of a session that has ended. Resolves when that is durable or has failed.
   * @param filters the session's subscriptions
   * @param isReplaced a new session of the client has taken over the session record
   */
  async removeSession(
    session: Session,
    filters: readonly string[],
    isReplaced: boolean,
  ): Promise<void> {
    const { subscriptions, sessions } = this.#engine;
    this.#unsaved.delete(session);
    for (const filter of filters) {
      ignoreFailure(subscriptions.put(subscriptionKey(session.durable!.number, filter), null));
    }
    // The caller writes the record of the new session right after this call.
    const gone = isReplaced
      ? Promise.resolve().then(() => this.#lastPut)
      : sessions.put(session.clientId, null);
    await gone.catch(() => {});
  }

  /** Resolves when the subscription is durable, or with false if there is no room. */
  async putSubscription(subscription: Subscription<Session>): Promise<boolean> {
    const { receiver: session, filter } = subscription;
    const key = subscriptionKey(session.durable!.number, filter);
    try {
      const feed = session.feeds?.of(subscription)?.state ?? this.#feeds.get(subscription)?.after;
      const bytes = writeSubscription(subscription, false, feed);
      await this.#engine.subscriptions.put(key, bytes);
      return true;
    } catch (error) {
      if (isFull(error)) return false;
      throw error;
    }
  }

  /** Resolves when the removal is durable. */
  removeSubscription(session: Session, filter: string): Promise<void> {
    return this.#engine.subscriptions.put(subscriptionKey(session.durable!.number, filter), null);
  }

  /**
   * Marks a revoked subscription as withdrawn, so that a restart delivers none of its messages. A
   * queue that is empty now may have messages again then, if their acknowledgements were not stored.
   */
  async withdrawSubscription(subscription: Subscription<Session>): Promise<void> {
    const { receiver: session, filter } = subscription;
    const key = subscriptionKey(session.durable!.number, filter);
    await this.#engine.subscriptions.put(key, writeSubscription(subscription, true));
  }

  /** Notes for the subscription's record that its retained messages follow log position `after`. */
  oweFeed(subscription: Subscription<Session>, after: number): void {
    this.#feeds.set(subscription, { after });
  }

  /** The function to call when the subscription's retained messages are all queued, if it is owed any. */
  feedCompletion(subscription: Subscription<Session>): (() => void) | undefined {
    const feed = this.#feeds.get(subscription);
    if (feed === undefined) return undefined;
    return () =>
      this.#engine.accepts.settle(() => {
        if (this.#feeds.get(subscription) !== feed) return;
        this.#feeds.delete(subscription);
        this.#rewrite(subscription);
      });
  }

  #rewrite(subscription: Subscription<Session>): void {
    if (subscription.receiver.subscriptions.get(subscription.filter) !== subscription) return;
    const written = this.putSubscription(subscription).then(hadRoom => {
      if (!hadRoom) this.#unsavedFeeds.add(subscription);
    });
    ignoreFailure(written);
  }
}

function isFull(error: unknown): boolean {
  return error instanceof EngineError && error.code === 'full';
}

/** Ignores a failed write. Such a failure stops the engine, which reports it. */
function ignoreFailure(written: Promise<void>): void {
  written.catch(() => {});
}
