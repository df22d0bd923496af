/**
 * Sessions and subscriptions as an engine's tables hold them: what each record says, and
 * when it is written. Little-endian.
 *
 *     session       number u32, expirySeconds u32, expiresAtMs u48 (0: was connected), owner (u16 and
 *                   as many bytes), attributes in JSON
 *     subscription  flags u8, identifier u32, [feedAfter u48]
 *
 * A subscription's key is its session's number, '/' and its filter. `feedAfter` is present while the
 * subscription is owed retained messages: those queued so far lie after this log position.
 */
import type { QoS } from '@godwit/protocol';
import { type Engine, EngineError } from '@godwit/storage';
import {
  readUint16,
  readUint32,
  readUint48,
  writeUint16,
  writeUint32,
  writeUint48,
} from '../format/numbers.ts';
import type { Subscription, SubscriptionOptions } from '../routing/subscription.ts';
import { neverExpires, type Session } from '../session/session.ts';
import { tickMs } from '../time/timer-wheel.ts';

export interface SessionRecord {
  readonly number: number;
  readonly expirySeconds: number;
  /** 0 for a session that was connected. */
  readonly expiresAtMs: number;
  /** In JSON; '' for none. */
  readonly attributes: string;
  /** User name; null: nobody's. */
  readonly owner: string | null;
}

const SubscriptionFlag = { qos: 3, noLocal: 4, retainAsPublished: 8, withdrawn: 16 } as const;
const sessionBytes = 4 + 4 + 6 + 2;
const subscriptionBytes = 1 + 4;
const feedBytes = 6;
const texts = new TextDecoder('utf-8', { ignoreBOM: true });

export class Records {
  readonly #engine: Engine;
  readonly #onRefused: (session: Session) => void;
  /** Subscriptions that are owed retained messages. Each SUBSCRIBE makes a new value. */
  readonly #feeds: WeakMap<Subscription, { readonly after: number }>;
  /** Subscriptions whose feed is complete, but whose record found no room to say so. */
  readonly #unsavedFeeds: Set<Subscription>;
  /** Sessions whose record is out of date, since there was no room. */
  readonly #unsaved: Set<Session>;

  /** @param onRefused there is no room for the record of this session */
  constructor(engine: Engine, onRefused: (session: Session) => void) {
    this.#engine = engine;
    this.#onRefused = onRefused;
    this.#feeds = new WeakMap();
    this.#unsavedFeeds = new Set();
    this.#unsaved = new Set();
  }

  /** Writes the session as it is now: connected, or away until its expiry. Never rejects. */
  putSession(session: Session, wallMs: number): Promise<void> {
    const { durable, expirySeconds, connection, context, dueTick, owner } = session;
    const isEndless = connection !== null || expirySeconds === neverExpires;
    // It may have been away for a while.
    const leftMs = Math.min(expirySeconds * 1000, (dueTick - context.wheel.tick) * tickMs);
    const expiresAtMs = isEndless ? 0 : wallMs + leftMs;
    const attributes = context.attributes.of(session)?.toString() ?? '';
    const { number } = durable!;
    const record = { number, expirySeconds, expiresAtMs, owner, attributes };
    return this.#engine.sessions.put(session.clientId, writeSession(record)).then(
      () => {
        durable!.isRecorded = true;
      },
      error => {
        if (!isFull(error) || durable!.isOver) return;
        // What an earlier record promised is kept; only its end is not known for now.
        if (durable!.isRecorded) this.#unsaved.add(session);
        else this.#onRefused(session);
      },
    );
  }

  /** There is room again: writes the sessions that there was none for. */
  retry(wallMs: number): void {
    const unsaved = [...this.#unsaved];
    this.#unsaved.clear();
    for (const session of unsaved) void this.putSession(session, wallMs);
    for (const subscription of this.#unsavedFeeds) this.#rewrite(subscription);
    this.#unsavedFeeds.clear();
  }

  /**
   * Removes what is on record of a session that has ended.
   * @param filters those that it was subscribed to
   * @param isReplaced another session of the client has taken its place on record
   */
  removeSession(session: Session, filters: readonly string[], isReplaced: boolean): void {
    const { subscriptions, sessions } = this.#engine;
    this.#unsaved.delete(session);
    for (const filter of filters) {
      ignoreEnd(subscriptions.put(subscriptionKey(session.durable!.number, filter), null));
    }
    if (!isReplaced) ignoreEnd(sessions.put(session.clientId, null));
  }

  /** Resolves when the subscription is durable, with whether there was room for it. */
  async putSubscription(subscription: Subscription): Promise<boolean> {
    const { session, filter } = subscription;
    const key = subscriptionKey(session.durable!.number, filter);
    try {
      const bytes = writeSubscription(subscription, false, this.#feeds.get(subscription)?.after);
      await this.#engine.subscriptions.put(key, bytes);
      return true;
    } catch (error) {
      if (isFull(error)) return false;
      throw error;
    }
  }

  /** Resolves when the subscription is gone for good. */
  removeSubscription({ session, filter }: Pick<Subscription, 'session' | 'filter'>): Promise<void> {
    return this.#engine.subscriptions.put(subscriptionKey(session.durable!.number, filter), null);
  }

  /**
   * Removes a subscription that is not allowed any more.
   * @param isAwaited messages wait that may have come by it: until they are gone it stays on record as
   *   withdrawn, so that the session does not get them in a later run
   */
  async withdrawSubscription(subscription: Subscription, isAwaited: boolean): Promise<void> {
    if (!isAwaited) return await this.removeSubscription(subscription);
    const { session, filter } = subscription;
    const key = subscriptionKey(session.durable!.number, filter);
    await this.#engine.subscriptions.put(key, writeSubscription(subscription, true));
  }

  /** Notes for the subscription's record that its retained messages follow log position `after`. */
  oweFeed(subscription: Subscription, after: number): void {
    this.#feeds.set(subscription, { after });
  }

  /** The function to call when the subscription's retained messages are all queued, if it is owed any. */
  feedCompletion(subscription: Subscription): (() => void) | undefined {
    const feed = this.#feeds.get(subscription);
    if (feed === undefined) return undefined;
    return () =>
      this.#engine.accepts.settle(() => {
        if (this.#feeds.get(subscription) !== feed) return;
        this.#feeds.delete(subscription);
        this.#rewrite(subscription);
      });
  }

  #rewrite(subscription: Subscription): void {
    if (subscription.session.subscriptions.get(subscription.filter) !== subscription) return;
    const written = this.putSubscription(subscription).then(hadRoom => {
      if (!hadRoom) this.#unsavedFeeds.add(subscription);
    });
    ignoreEnd(written);
  }
}

export function writeSession(record: SessionRecord): Uint8Array {
  const { number, expirySeconds, expiresAtMs, owner, attributes } = record;
  const encoder = new TextEncoder();
  const name = encoder.encode(owner ?? '');
  const text = encoder.encode(attributes);
  const bytes = new Uint8Array(sessionBytes + name.length + text.length);
  bytes.set(name, sessionBytes);
  bytes.set(text, sessionBytes + name.length);
  writeUint32(bytes, 0, number);
  writeUint32(bytes, 4, expirySeconds);
  writeUint48(bytes, 8, expiresAtMs);
  writeUint16(bytes, 14, name.length);
  return bytes;
}

export function readSession(bytes: Uint8Array): SessionRecord {
  const nameEnd = sessionBytes + readUint16(bytes, 14);
  return {
    number: readUint32(bytes, 0),
    expirySeconds: readUint32(bytes, 4),
    expiresAtMs: readUint48(bytes, 8),
    owner: nameEnd === sessionBytes ? null : texts.decode(bytes.subarray(sessionBytes, nameEnd)),
    attributes: texts.decode(bytes.subarray(nameEnd)),
  };
}

/** The key of a subscription of the session `number`. */
export function subscriptionKey(number: number, filter: string): string {
  return `${number}/${filter}`;
}

export function writeSubscription(
  options: SubscriptionOptions,
  isWithdrawn: boolean,
  feedAfter?: number,
): Uint8Array {
  const bytes = new Uint8Array(subscriptionBytes + (feedAfter === undefined ? 0 : feedBytes));
  if (feedAfter !== undefined) writeUint48(bytes, subscriptionBytes, feedAfter);
  bytes[0] =
    options.qos |
    (options.noLocal ? SubscriptionFlag.noLocal : 0) |
    (options.retainAsPublished ? SubscriptionFlag.retainAsPublished : 0) |
    (isWithdrawn ? SubscriptionFlag.withdrawn : 0);
  writeUint32(bytes, 1, options.identifier);
  return bytes;
}

/** What the key and the value of a subscription say. */
export function readSubscription(
  key: string,
  bytes: Uint8Array,
): {
  number: number;
  filter: string;
  options: SubscriptionOptions;
  isWithdrawn: boolean;
  feedAfter: number | null;
} {
  const slash = key.indexOf('/');
  return {
    number: Number(key.slice(0, slash)),
    filter: key.slice(slash + 1),
    options: {
      qos: (bytes[0] & SubscriptionFlag.qos) as QoS,
      noLocal: (bytes[0] & SubscriptionFlag.noLocal) !== 0,
      retainAsPublished: (bytes[0] & SubscriptionFlag.retainAsPublished) !== 0,
      identifier: readUint32(bytes, 1),
    },
    isWithdrawn: (bytes[0] & SubscriptionFlag.withdrawn) !== 0,
    feedAfter: bytes.length > subscriptionBytes ? readUint48(bytes, subscriptionBytes) : null,
  };
}

function isFull(error: unknown): boolean {
  return error instanceof EngineError && error.code === 'full';
}

/** Whatever else ends a write ends the engine, which says so to everybody. */
function ignoreEnd(written: Promise<void>): void {
  written.catch(() => {});
}
