/**
 * A look inside a running broker: what there is of sessions, subscriptions and retained messages.
 * Changes nothing, keeps nothing, and costs nothing while nobody looks.
 */
import type { EngineHealth } from '@godwit/storage';
import { Attributes } from '../attributes/attributes.ts';
import type { Connection } from '../connection/connection.ts';
import { connectionOf } from '../connection/connection.ts';
import type { ClientInfo } from '../hooks/hook-types.ts';
import type { BrokerPhase } from '../lifecycle/lifecycle.ts';
import { type GroupInfo, groupInfo, type MemberInfo, membersOf } from './group-info.ts';
import type { InspectContext } from './inspect-context.ts';
import { type RetainedInfo, type RetainedLevel, retainedInfo } from './retained-info.ts';
import {
  type InflightInfo,
  inflightOf,
  type QueuedInfo,
  queuedOf,
  type SessionInfo,
  type SubscriptionInfo,
  sessionInfo,
  subscriptionsOf,
} from './session-info.ts';
import { type SessionPage, type SessionQuery, searchSessions } from './session-search.ts';
import { type Totals, totalsOf } from './totals.ts';

/** What an inspector has to know of its broker besides the context. */
export interface Inspected {
  readonly context: InspectContext;
  readonly connections: ReadonlySet<Connection>;
  readonly phase: () => BrokerPhase;
  /** Undefined without an engine. */
  readonly storage: () => EngineHealth | undefined;
}

export class Inspector {
  readonly #inspected: Inspected;
  readonly #context: InspectContext;

  constructor(inspected: Inspected) {
    this.#inspected = inspected;
    this.#context = inspected.context;
  }

  get phase(): BrokerPhase {
    return this.#inspected.phase();
  }

  /** How the storage engine is; undefined without one. */
  get storage(): EngineHealth | undefined {
    return this.#inspected.storage();
  }

  /** Counts over all connections and sessions, by walking them. */
  totals(): Promise<Totals> {
    const { context, connections } = this.#inspected;
    return totalsOf(context, connections);
  }

  /** All sessions, in the order in which they began; described as they are come to. */
  *sessions(): Generator<SessionInfo, void, undefined> {
    for (const session of this.#context.sessions.values())
      yield sessionInfo(this.#context, session);
  }

  /** The sessions that `query` describes, a page of them. */
  search(query: SessionQuery): Promise<SessionPage> {
    return searchSessions(this.#context, query);
  }

  session(clientId: string): SessionInfo | undefined {
    const session = this.#context.sessions.get(clientId);
    return session === undefined ? undefined : sessionInfo(this.#context, session);
  }

  /** Who is connected under a client identifier, as hooks know it; undefined when nobody is. */
  client(clientId: string): ClientInfo | undefined {
    return connectionOf(this.#context.sessions.get(clientId))?.client;
  }

  /** What is known of a client besides its name; undefined when there is no session. */
  attributes(clientId: string): Attributes | undefined {
    const { sessions, attributes } = this.#context;
    const session = sessions.get(clientId);
    return session && (attributes.of(session) ?? Attributes.none);
  }

  /** Of one session; undefined when there is none. */
  subscriptions(clientId: string): Generator<SubscriptionInfo, void, undefined> | undefined {
    const session = this.#context.sessions.get(clientId);
    return session === undefined ? undefined : subscriptionsOf(session);
  }

  /** Of all sessions. */
  *allSubscriptions(): Generator<SubscriptionInfo, void, undefined> {
    for (const session of this.#context.sessions.values()) {
      yield* subscriptionsOf(session);
    }
  }

  /** Shared subscriptions that have members. */
  *groups(): Generator<GroupInfo, void, undefined> {
    for (const [filter, group] of this.#context.router.groups) {
      yield groupInfo(filter, group);
    }
  }

  /** Of a shared subscription, named as `$share/name/filter`; undefined when nobody has it. */
  members(filter: string): Generator<MemberInfo, void, undefined> | undefined {
    const group = this.#context.router.groups.get(filter);
    return group === undefined ? undefined : membersOf(group);
  }

  /** What a session has sent and waits to hear of, oldest first; undefined when there is none. */
  inflight(clientId: string, countMax: number): Promise<readonly InflightInfo[]> | undefined {
    const session = this.#context.sessions.get(clientId);
    return session === undefined ? undefined : inflightOf(this.#context, session, countMax);
  }

  /** What waits in a session, oldest first; undefined when there is no session. */
  queued(clientId: string, countMax: number): Promise<readonly QueuedInfo[]> | undefined {
    const { sessions, clock } = this.#context;
    const session = sessions.get(clientId);
    if (session === undefined) return undefined;
    return queuedOf(this.#context, session, countMax).then(queued =>
      queued.map(one => ({ ...one, expiresAtMs: clock.toCalendar(one.expiresAtMs) })),
    );
  }

  /** Retained messages whose topics match, as they are come to. A walk not ended is to be closed. */
  *retained(filter: string): Generator<RetainedInfo, void, undefined> {
    const { retained, clock } = this.#context;
    for (const message of retained.match(filter, clock)) {
      if (message !== null) yield retainedInfo(message.kept(), clock);
    }
  }

  /**
   * The levels of topics right below `path` that have retained messages, in no particular order.
   * @param path as `site/north`; null: the topmost ones
   */
  retainedLevels(path: string | null, offset: number, limit: number): readonly RetainedLevel[] {
    const { retained, clock } = this.#context;
    return retained.levels(path, offset, limit).map(({ name, message, below }) => {
      const isThere = message !== undefined && !message.isExpired(clock.wallMs());
      return { name, message: isThere ? retainedInfo(message, clock) : null, below };
    });
  }

  retainedMessage(topic: string): RetainedInfo | undefined {
    const { retained, clock } = this.#context;
    const message = retained.get(topic);
    if (message === undefined || message.isExpired(clock.wallMs())) return undefined;
    return retainedInfo(message, clock);
  }
}
