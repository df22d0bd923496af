/**
 * Read-only views of a running broker's sessions, subscriptions and retained messages. The
 * inspector costs nothing while it is not used.
 */

import type { EngineHealth } from '@godwit/storage';
import type { StoredBans } from '../admission/bans.ts';
import { Attributes } from '../attributes/attributes.ts';
import type { Connection } from '../connection/connection.ts';
import { connectionOf } from '../connection/connection.ts';
import { hookClient, publishedMessage } from '../hooks/hook-arguments.ts';
import type { ClientInfo, PublishRequest } from '../hooks/hook-types.ts';
import type { PublishedMessage } from '../hooks/hooks.ts';
import type { BrokerPhase } from '../lifecycle/lifecycle.ts';
import { permissionFiltersOf } from '../permissions/read-permissions.ts';
import { type Deletion, walkDeletions } from '../publishing/deletions.ts';
import { isFormerFilter } from '../routing/former-filter.ts';
import type { ClientDepartures } from '../session/departure-log.ts';
import { eachRetained, type RetainedVisitor } from './each-retained.ts';
import {
  type GroupInfo,
  groupInfo,
  type HoardingWorker,
  type MemberInfo,
  membersOf,
  type RightWaitInfo,
  type StalledGroup,
} from './group-info.ts';
import type { InspectContext } from './inspect-context.ts';
import { LargestHolders } from './largest-holders.ts';
import { levelNames } from './level-names.ts';
import { miscountsOf } from './miscounts.ts';
import { type OfflineClients, type OfflineQuery, offlineClients } from './offline-clients.ts';
import { type ReceiverInfo, receiversOf } from './receiver-info.ts';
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
import {
  type SessionFilter,
  type SessionPage,
  type SessionQuery,
  scanSessions,
  searchSessions,
} from './session-search.ts';
import { siteStates } from './site-states.ts';
import { type Totals, totalsOf } from './totals.ts';

/** A broker as its inspector sees it. */
export interface Inspected {
  readonly context: InspectContext;
  readonly connections: ReadonlySet<Connection>;
  readonly phase: () => BrokerPhase;
  /** Undefined without an engine. */
  readonly storage: () => EngineHealth | undefined;
}

export class Inspector {
  /** The sessions, users and subtrees of retained topics that hold the most memory. */
  readonly largestHolders: LargestHolders;
  readonly #inspected: Inspected;
  readonly #context: InspectContext;

  constructor(inspected: Inspected) {
    this.#inspected = inspected;
    this.#context = inspected.context;
    this.largestHolders = new LargestHolders(inspected.context);
  }

  get phase(): BrokerPhase {
    return this.#inspected.phase();
  }

  /** The storage engine's health; undefined without an engine. */
  get storage(): EngineHealth | undefined {
    return this.#inspected.storage();
  }

  /** The downtime that the system clock showed at the start, if it was implausible; otherwise 0. */
  get ignoredDowntimeMs(): number {
    return this.#context.clock.ignoredDowntimeMs;
  }

  /** How long the broker was down before this run, as counted for expiry; 0 if that was implausible. */
  get countedDowntimeMs(): number {
    return this.#context.clock.countedDowntimeMs;
  }

  /** The bans apart from those of the options and those for flapping. */
  get storedBans(): StoredBans {
    return this.#context.admission.bans.stored;
  }

  /** Computes totals by visiting all connections and sessions. */
  totals(): Promise<Totals> {
    const { context, connections } = this.#inspected;
    return totalsOf(context, connections);
  }

  /**
   * For tests: counts everything that the broker holds, and names each gauge or part of the memory
   * budget that disagrees. Call it while no packet or write is on its way. It blocks the thread.
   */
  miscounts(): string[] {
    return miscountsOf(this.#context, this.#inspected.connections);
  }

  /** Yields all sessions lazily, oldest first. */
  *sessions(): Generator<SessionInfo, void, undefined> {
    for (const session of this.#context.sessions.values())
      yield sessionInfo(this.#context, session);
  }

  /** One page of the sessions that match `query`. */
  search(query: SessionQuery): Promise<SessionPage> {
    return searchSessions(this.#context, query);
  }

  /** The clients that are away and have a session, a presence record or a recent departure, by the time at which they left. */
  offline(query: OfflineQuery): Promise<OfflineClients> {
    return offlineClients(this.#context, query);
  }

  /** For each user of `topics.trustedUsers` with bridges, whether one of them is connected. */
  sites(): Promise<ReadonlyMap<string, boolean>> {
    return siteStates(this.#context);
  }

  /** Walks the sessions that match `filter`. Yields null for each other one, so the caller can pause. */
  scan(filter: SessionFilter): Generator<SessionInfo | null, void, undefined> {
    return scanSessions(this.#context, filter);
  }

  session(clientId: string): SessionInfo | undefined {
    const session = this.#context.sessions.named(clientId);
    return session === undefined ? undefined : sessionInfo(this.#context, session);
  }

  /** The mount point of each session with this client identifier; '' stands for none. */
  mountPointsOf(clientId: string): string[] {
    return this.#context.sessions.withId(clientId).map(({ mountPoint = '' }) => mountPoint);
  }

  /** A connected client as hooks see it; undefined if it is not connected. */
  client(clientId: string): ClientInfo | undefined {
    return connectionOf(this.#context.sessions.named(clientId))?.client;
  }

  /** The mount point of a connected client, '' for none; undefined if it is not connected. */
  mountPoint(clientId: string): string | undefined {
    return connectionOf(this.#context.sessions.named(clientId))?.mountPoint;
  }

  /** For each subscription of a client, the filters that the client must be allowed to subscribe to. */
  permissionFilters(clientId: string): Map<string, readonly string[]> {
    const subscriptions = this.#context.sessions.named(clientId)?.subscriptions.values() ?? [];
    return new Map(Array.from(subscriptions, one => [one.filter, permissionFiltersOf(one)]));
  }

  /** Yields the connected clients that the broker's own hooks decide about, as those see them. */
  *connected(): Generator<
    { client: ClientInfo; will: PublishRequest | undefined },
    void,
    undefined
  > {
    for (const { client, session, ticket } of this.#inspected.connections) {
      if (!session?.isConnected || ticket.entrance.hasOwnAccess) continue;
      yield { client: hookClient(client), will: session.will?.will };
    }
  }

  /** A client's attributes; undefined if it has no session. */
  attributes(clientId: string): Attributes | undefined {
    const { sessions, attributes } = this.#context;
    const session = sessions.named(clientId);
    return session && (attributes.of(session) ?? Attributes.none);
  }

  /** A client's subscriptions; undefined if it has no session. */
  subscriptions(clientId: string): Generator<SubscriptionInfo, void, undefined> | undefined {
    const session = this.#context.sessions.named(clientId);
    return session === undefined ? undefined : subscriptionsOf(session);
  }

  /** The subscriptions of all sessions. */
  *allSubscriptions(): Generator<SubscriptionInfo, void, undefined> {
    for (const session of this.#context.sessions.values()) {
      yield* subscriptionsOf(session);
    }
  }

  /**
   * The subscriptions that match a topic. Yields null in place of those of other homes.
   * @throws ProtocolError if `topic` is not a valid topic name
   */
  receivers(topic: string): Generator<ReceiverInfo | null, void, undefined> {
    return receiversOf(this.#context.router, topic);
  }

  /** Up to 1,000 clients that have lost or ended a connection, the latest first. */
  departures(): readonly ClientDepartures[] {
    return this.#context.departures.list();
  }

  /** Shared subscriptions that have members or waiting messages. */
  *groups(): Generator<GroupInfo, void, undefined> {
    const { router, groups } = this.#context;
    for (const [filter, group] of router.groups) {
      const info = groupInfo(filter, group, groups.get(filter));
      if (!isFormerFilter(filter) && (info.members > 0 || info.load > 0)) yield info;
    }
    for (const backlog of groups.values()) {
      if (backlog.messages > 0 && !router.groups.has(backlog.filter))
        yield groupInfo(backlog.filter, undefined, backlog);
    }
  }

  /** The balanced groups whose backlog has waited beside an idle member for at least this long. */
  *stalledGroups(secondsMin: number): Generator<StalledGroup, void, undefined> {
    const { router, groups } = this.#context;
    for (const backlog of groups.values()) {
      const { filter, stalledSeconds, pinnedSeconds, pinned } = backlog;
      if (Math.max(stalledSeconds, pinnedSeconds) < secondsMin) continue;
      const info = groupInfo(filter, router.groups.get(filter), backlog);
      const { clientId, messages: waitingMessages } = pinned;
      const isPinned = stalledSeconds < secondsMin && clientId !== undefined;
      yield isPinned ? { ...info, clientId, waitingMessages } : info;
    }
  }

  /** For each balanced group, the worker that has kept jobs from an idle one for over two seconds. */
  *hoardingWorkers(): Generator<HoardingWorker, void, undefined> {
    for (const { filter, hoarder, hoardedSeconds } of this.#context.groups.values()) {
      if (hoarder === undefined || hoardedSeconds <= 2) continue;
      yield { filter, clientId: hoarder.clientId, inflightMessages: hoarder.inflightMessages };
    }
  }

  /** The groups and sessions whose messages wait for a right, and are dropped if it does not return. */
  *rightWaits(): Generator<RightWaitInfo, void, undefined> {
    const { groups, sessions } = this.#context;
    for (const { filter, messages, rightWaitSinceMs } of groups.values())
      if (rightWaitSinceMs !== null) yield { filter, messages };
    for (const [{ clientId, mountPoint, load }, { isWaiting }] of sessions.rightWaits)
      if (isWaiting && load > 0) yield { clientId, mountPoint, messages: load };
  }

  /** The number of waiting messages that a stop would discard, for each balanced group that has any. */
  *unstoredBacklogs(): Generator<[filter: string, messages: number], void, undefined> {
    for (const { filter, messagesInMemory } of this.#context.groups.values())
      if (messagesInMemory > 0) yield [filter, messagesInMemory];
  }

  /** The members of the group `$share/name/filter`; undefined if it has none. */
  members(filter: string): Generator<MemberInfo, void, undefined> | undefined {
    const group = this.#context.router.groups.get(filter);
    return group === undefined ? undefined : membersOf(group);
  }

  /** A client's messages in flight, oldest first; undefined if it has no session. */
  inflight(clientId: string, countMax: number): Promise<readonly InflightInfo[]> | undefined {
    const session = this.#context.sessions.named(clientId);
    return session === undefined ? undefined : inflightOf(this.#context, session, countMax);
  }

  /** A client's queued messages, oldest first; undefined if it has no session. */
  queued(clientId: string, countMax: number): Promise<readonly QueuedInfo[]> | undefined {
    const { sessions, clock } = this.#context;
    const session = sessions.named(clientId);
    if (session === undefined) return undefined;
    return queuedOf(this.#context, session, countMax).then(queued =>
      queued.map(one => ({ ...one, expiresAtMs: clock.toCalendar(one.expiresAtMs) })),
    );
  }

  /** Yields the matching retained messages lazily. Close the generator if you stop early. */
  *retained(filter: string): Generator<RetainedInfo, void, undefined> {
    const { retained, clock } = this.#context;
    for (const message of retained.match(filter, clock)) {
      if (message !== null) yield retainedInfo(message.kept(), clock);
    }
  }

  /**
   * The topic levels directly below `path` that have retained messages, in no particular order.
   * @param path a topic prefix such as `site/north`; null for the top level
   */
  retainedLevels(path: string | null, offset: number, limit: number): readonly RetainedLevel[] {
    const { retained, clock } = this.#context;
    return retained.levels(path, offset, limit).map(({ name, message, below }) => {
      const isThere = message !== undefined && !message.isExpired(clock.steadyMs());
      return { name, message: isThere ? retainedInfo(message, clock) : null, below };
    });
  }

  /**
   * The first names of the levels directly below `path` that have retained messages. `room2` comes
   * before `room10`, and names that begin with `$` come last.
   */
  retainedNames(path: string | null, countMax: number): Promise<readonly string[]> {
    return levelNames(this.#context, path, countMax);
  }

  /** The level `name` below `path`, whether it has retained messages or not. */
  retainedLevel(path: string | null, name: string): RetainedLevel {
    const topic = path === null ? name : `${path}/${name}`;
    return {
      name,
      message: this.retainedMessage(topic) ?? null,
      below: this.#context.retained.countBelow(topic),
    };
  }

  /** Like {@link retainedMessage}, but asks the topic's home. Rejects if that does not answer. */
  async findRetained(topic: string): Promise<RetainedInfo | undefined> {
    const { homes, clock } = this.#context;
    const search = homes?.isAlone === false ? homes.searchRetained(topic, () => {}) : null;
    if (search === null) return this.retainedMessage(topic);
    try {
      for (;;) {
        await search.prefetch();
        const { done, value } = search.next();
        if (done) return undefined;
        if (typeof value === 'string') throw new Error(`the home of ${topic} does not answer`);
        if (value !== null) return retainedInfo(value, clock);
      }
    } finally {
      search.return();
    }
  }

  /** Calls `visit` for the matching retained messages of all homes. Each is current at its call. */
  eachRetained(filter: string, visit: RetainedVisitor, signal: AbortSignal): Promise<void> {
    return eachRetained(this.#context, filter, visit, signal);
  }

  /** Calls `visit` for the remembered deletions of the matching topics, which may have a value again. */
  async eachDeletion(
    filter: string,
    visit: (deletion: Deletion) => void,
    signal: AbortSignal,
  ): Promise<void> {
    await walkDeletions(this.#context, filter, visit, () => !signal.aborted);
  }

  retainedMessage(topic: string): RetainedInfo | undefined {
    const { retained, clock } = this.#context;
    const message = retained.get(topic);
    if (message === undefined || message.isExpired(clock.steadyMs())) return undefined;
    return retainedInfo(message, clock);
  }

  /** The properties with which this home's retained message of a topic was published. */
  retainedProperties(topic: string): PublishedMessage['properties'] | undefined {
    const message = this.#context.retained.get(topic);
    return message && publishedMessage(message).properties;
  }
}
