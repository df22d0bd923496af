/**
 * All sessions by client identifier, and the rules by which they begin, wait and end. Knows when a
 * will is due, but not how it is published.
 */
import type { Outlet } from './outlet.ts';
import { neverExpires, Session } from './session.ts';
import type { SessionContext } from './session-context.ts';

export class SessionTable {
  /** The identifiers of readers. No client may connect with them. */
  readonly reserved: Set<string> = new Set();
  readonly #context: () => SessionContext<Session>;
  readonly #sessions: Map<string, Session>;
  /** How many sessions each user has; null until somebody asks. */
  #owned: Map<string, number> | null;

  /** @param context returns the context for new sessions, which itself contains this table */
  constructor(context: () => SessionContext<Session>) {
    this.#context = context;
    this.#sessions = new Map();
    this.#owned = null;
  }

  get size(): number {
    return this.#sessions.size;
  }

  get(clientId: string): Session | undefined {
    return this.#sessions.get(clientId);
  }

  values(): Iterable<Session> {
    return this.#sessions.values();
  }

  /** How many sessions are those of a user. */
  ownedBy(username: string): number {
    if (this.#owned === null) {
      this.#owned = new Map();
      for (const { owner } of this.#sessions.values()) this.#count(owner, 1);
    }
    return this.#owned.get(username) ?? 0;
  }

  /** @param owner whose the session is from now on; null: nobody's */
  give(session: Session, owner: string | null): void {
    if (session.owner === owner) return;
    this.#count(session.owner, -1);
    this.#count(owner, 1);
    session.owner = owner;
  }

  /** A new session; none with this identifier may exist. */
  create(clientId: string, expirySeconds: number): Session {
    const context = this.#context();
    const session = new Session(context, clientId, expirySeconds);
    this.#sessions.set(clientId, session);
    context.metrics.sessions += 1;
    return session;
  }

  /** A session outside the table, for a restored will whose own session has ended. */
  standIn(clientId: string): Session {
    return new Session(this.#context(), clientId, 0);
  }

  /** Takes a reader's session out of the table and reserves its identifier. */
  reserve(session: Session): void {
    this.#sessions.delete(session.clientId);
    this.#count(session.owner, -1);
    this.reserved.add(session.clientId);
    session.context.metrics.sessions -= 1;
  }

  /**
   * The connection of `session` is over. Publishes the will now or later, or discards it, and ends
   * the session now or later. [MQTT-3.1.2-8] [MQTT-3.1.2-23] [MQTT-4.1.0-2]
   *
   * @param outlet the one that ended; when the session has another by now, nothing happens
   * @param discardWill the client said goodbye with DISCONNECT 0x00 [MQTT-3.14.4-3]
   */
  disconnected(session: Session, outlet: Outlet, discardWill: boolean): void {
    if (session.outlet !== outlet) return;
    session.outlet = null;
    if (discardWill) session.will?.discard();
    const { will, expirySeconds } = session;
    if (expirySeconds === 0) {
      this.end(session);
      return;
    }
    if (will !== null) {
      if (will.delaySeconds === 0) will.publish();
      // Past the session's own end the will goes out with it.
      else if (will.delaySeconds < expirySeconds) will.publishIn(will.delaySeconds * 1000);
    }
    this.waitForExpiry(session, expirySeconds * 1000);
    if (session.isDurable) void session.context.durability!.save(session);
  }

  /** The session is over in so many milliseconds, unless its client comes back before. */
  waitForExpiry(session: Session, delayMs: number): void {
    if (session.expirySeconds === neverExpires) return;
    if (delayMs <= 0) this.end(session);
    else session.context.wheel.set(session, delayMs);
  }

  /** The client is back in time: its session goes on, its old will is off. [MQTT-3.1.3-9] */
  resumed(session: Session): void {
    const { wheel } = session.context;
    wheel.clear(session);
    session.will?.discard();
  }

  /**
   * Ends a session for good: will, subscriptions and messages.
   * @param isReplaced a new session of the client follows at once
   */
  end(session: Session, isReplaced = false): void {
    const { context } = session;
    if (!this.#sessions.delete(session.clientId)) return;
    this.#count(session.owner, -1);
    context.wheel.clear(session);
    context.attributes.set(session, undefined);
    for (const subscription of session.subscriptions.values()) {
      context.router.remove(subscription);
    }
    context.metrics.subscriptions -= session.subscriptions.size;
    context.metrics.sessions -= 1;
    context.durability?.end(session, isReplaced);
    const shared = session.clear();
    const wallMs = context.clock.wallMs();
    for (const { message, share } of shared) {
      context.router.redeliver(message, share!, session, wallMs);
    }
    // Last, so that no subscription of the session itself takes it.
    session.will?.publish();
  }

  #count(owner: string | null, change: 1 | -1): void {
    if (this.#owned === null || owner === null) return;
    const count = (this.#owned.get(owner) ?? 0) + change;
    if (count === 0) this.#owned.delete(owner);
    else this.#owned.set(owner, count);
  }
}
