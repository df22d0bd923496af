/** The actions of an operator on clients. The methods of `Broker` with the same names document them. */

import { PacketType, ReasonCode } from '@godwit/protocol';
import type { Admission } from '../admission/admission.ts';
import type { BanRequest } from '../admission/bans.ts';
import { Bans, banMatcher } from '../admission/bans.ts';
import type { AttributeTable } from '../attributes/attribute-table.ts';
import { Attributes } from '../attributes/attributes.ts';
import type { AttributeValues } from '../attributes/flat-attributes.ts';
import { type Connection, connectionOf } from '../connection/connection.ts';
import { Phase } from '../connection/phase.ts';
import { checkedRefusal, isPending } from '../hooks/answers.ts';
import { changedClient, hookClient } from '../hooks/hook-arguments.ts';
import type { Awaitable, ClientInfo } from '../hooks/hook-types.ts';
import type { DisconnectOptions } from '../options/broker-options.ts';
import type { PermissionContext } from '../permissions/permission-context.ts';
import { enforce, standingOf } from '../permissions/reauthorize.ts';
import type { Presence } from '../presence/presence.ts';
import type { DepartureLog } from '../session/departure-log.ts';
import type { Session } from '../session/session.ts';
import type { SessionTable } from '../session/session-table.ts';
import type { ClientLimitTable } from '../settings/client-limits.ts';
import type { Limits } from '../settings/limits.ts';
import { exactName } from '../shares/qualified-name.ts';
import type { SteadyClock } from '../time/steady-clock.ts';

interface ControlContext extends PermissionContext {
  readonly clock: SteadyClock;
  readonly limits: Limits;
  readonly clientLimits: ClientLimitTable;
  readonly sessions: SessionTable;
  readonly attributes: AttributeTable<Session>;
  readonly admission: Admission;
  readonly presence: Presence | null;
  readonly departures: DepartureLog;
}

/** Connections that `reauthorize` checks before it yields to the event loop. */
const reauthorizedAtOnce = 256;

export class ClientControl {
  readonly #context: ControlContext;
  readonly #connections: ReadonlySet<Connection>;

  constructor(context: ControlContext, connections: ReadonlySet<Connection>) {
    this.#context = context;
    this.#connections = connections;
  }

  disconnect(clientId: string, options: DisconnectOptions = {}): boolean {
    const { reasonCode = ReasonCode.administrativeAction, notify = true } = options;
    const refusal = checkedRefusal({ ...options, reasonCode }, PacketType.disconnect);
    const connection = connectionOf(this.#context.sessions.named(clientId));
    if (!connection) return false;
    connection.disconnect(reasonCode, notify ? refusal : null);
    return true;
  }

  /** Puts changed limits into force for connected clients. */
  limitConnected(): void {
    for (const connection of this.#connections) {
      if (connection.phase === Phase.open) connection.applyLimits();
    }
  }

  /** Puts the clients' own queue limits into force for offline sessions. */
  limitOffline(): void {
    const { sessions, clientLimits } = this.#context;
    for (const session of sessions.values()) {
      if (session.isConnected) continue;
      session.ownLimits = clientLimits.of(session, session.ownLimits?.groups ?? []);
    }
  }

  endSession(clientId: string, options?: DisconnectOptions): boolean {
    const { sessions, presence } = this.#context;
    const session = sessions.named(clientId);
    if (session === undefined) return false;
    const { tenant } = session;
    const client = { clientId: session.clientId, mountPoint: session.mountPoint };
    this.disconnect(exactName(client), options);
    // The disconnect may already have ended the session.
    if (sessions.get(session.key) === session) sessions.end(session);
    presence?.forgetClient(client);
    this.#context.departures.unlist(client);
    tenant?.missing.forget(client.clientId);
    return true;
  }

  async setAttributes(clientId: string, changes: AttributeValues): Promise<Attributes | undefined> {
    const { sessions, attributes, limits, durability } = this.#context;
    const session = sessions.named(clientId);
    if (session === undefined) return undefined;
    const before = attributes.of(session) ?? Attributes.none;
    const changed = before.changed(changes, limits.attributeBytesMax);
    attributes.set(session, changed);
    const connection = connectionOf(session);
    if (connection !== null) {
      connection.client = changedClient(connection.client, { attributes: changed });
    }
    if (session.durable !== null) await durability!.save(session);
    const current = connectionOf(sessions.get(session.key));
    await this.#reauthorize(() => true, current === null ? [] : [current]);
    return changed;
  }

  renewLogin({ clientId, mountPoint = '', identity, attributes }: ClientInfo): void {
    const session = this.#context.sessions.find(clientId, mountPoint);
    const connection = connectionOf(session);
    if (session === undefined || connection === null) return;
    this.#context.attributes.set(session, attributes);
    connection.client = changedClient(connection.client, { identity, attributes });
    if (session.durable !== null) void this.#context.durability!.save(session);
  }

  async ban(request: BanRequest, isStored: boolean): Promise<number> {
    const { bans } = this.#context.admission;
    const ban = bans.add(request);
    const stored = isStored ? bans.store(ban) : undefined;
    const ended = this.#disconnectAll(banMatcher(ban));
    await stored;
    return ended;
  }

  banAll(requests: readonly BanRequest[]): void {
    if (requests.length === 0) return;
    const { admission, clock } = this.#context;
    const added = new Bans(clock, requests.length);
    try {
      for (const request of requests) {
        admission.bans.add(request);
        added.add(request);
      }
    } finally {
      this.#disconnectAll(client => added.covers(client));
    }
  }

  discardWills(isMeant: (client: ClientInfo) => boolean): void {
    for (const { will, mountPoint } of this.#context.sessions.values()) {
      if (will === null) continue;
      // A will that was restored after a restart knows its user only as its owner, and no tenant.
      const { client, owner } = will;
      if (isMeant({ mountPoint, ...client, username: owner ?? client.username })) will.discard();
    }
  }

  /** The qualified names of the sessions that these users own. */
  sessionsOf(usernames: ReadonlySet<string>): string[] {
    const found: string[] = [];
    for (const session of this.#context.sessions.values()) {
      if (session.owner !== null && usernames.has(session.owner)) found.push(exactName(session));
    }
    return found;
  }

  /** @returns the number of disconnected clients */
  #disconnectAll(isBanned: (client: ClientInfo) => boolean): number {
    const { bans } = this.#context.admission;
    this.discardWills(isBanned);
    let ended = 0;
    for (const connection of this.#connections) {
      if (!isBanned(connection.client)) continue;
      connection.explainEnd('banned', 'the ban began while the client was connected');
      if (bans.isPermanentFor(connection.client))
        connection.disconnect(ReasonCode.administrativeAction);
      else connection.disconnectForNow(ReasonCode.administrativeAction);
      ended += 1;
    }
    return ended;
  }

  reauthorize(isMeant?: (client: ClientInfo) => boolean): Promise<number> {
    this.#context.hookRunner.rulesChangedAtMs = this.#context.clock.monotonicMs();
    return this.#reauthorize(client => isMeant === undefined || isMeant(hookClient(client)));
  }

  async #reauthorize(
    isMeant: (client: ClientInfo) => Awaitable<boolean>,
    connections: Iterable<Connection> = this.#connections,
  ): Promise<number> {
    const { clock, hookRunner } = this.#context;
    hookRunner.rulesVersion += 1;
    let ended = 0;
    let seen = 0;
    for (const connection of connections) {
      seen += 1;
      if (seen % reauthorizedAtOnce === 0) await new Promise<void>(next => clock.defer(next));
      if (connection.phase !== Phase.open) continue;
      const meant = hookRunner.withinTime(isMeant(connection.client), true);
      if (!(isPending(meant) ? await meant : meant)) continue;
      if (enforce(connection, await standingOf(this.#context, connection))) ended += 1;
      // The client's groups may have changed.
      else if (connection.phase === Phase.open) connection.applyLimits();
    }
    return ended;
  }
}
