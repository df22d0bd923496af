/** Gives an authenticated client its session, negotiates the limits and sends CONNACK. */

import {
  type ConnackPacket,
  type ConnectPacket,
  PacketType,
  ReasonCode,
  topicMatchesFilter,
  type Will,
} from '@godwit/protocol';
import { serverKeepAlive } from '@godwit/protocol/internal';
import type { Admission } from '../admission/admission.ts';
import { type Connection, connectionOf } from '../connection/connection.ts';
import { Phase } from '../connection/phase.ts';
import { writeClient } from '../format/stored-client.ts';
import { hookClient } from '../hooks/hook-arguments.ts';
import type { ConnectRefusal } from '../hooks/hook-types.ts';
import type { MemoryBudget } from '../load/memory-budget.ts';
import type { Latencies } from '../metrics/latencies.ts';
import { suspendWill } from '../permissions/reauthorize.ts';
import type { Presence } from '../presence/presence.ts';
import type { StartWills } from '../publishing/start-wills.ts';
import type { OtherHomes } from '../routing/other-homes.ts';
import type { TopicRules } from '../routing/topic-rules.ts';
import { neverExpires, type Session } from '../session/session.ts';
import { mayTakeOver } from '../session/session-owner.ts';
import { PendingWill } from '../session/will.ts';
import { declareFeatures } from '../settings/features.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { type Acceptance, authProperties, negotiatedProperties } from './connack-properties.ts';
import type { ChecksContext, ConnectChecks } from './connect-checks.ts';
import { refuseAdmission } from './refuse-admission.ts';
import { whyNoSessionRoom } from './session-room.ts';
import { type SiteContext, welcomeSite } from './site/welcome-site.ts';
import { joinTenant, tenantAdmits } from './tenant-admission.ts';

export interface OpenerContext extends ChecksContext {
  readonly lostSites: SiteContext['lostSites'];
  readonly memory: MemoryBudget;
  readonly clock: SteadyClock;
  readonly topicRules: TopicRules | null;
  readonly homes: OtherHomes | null;
  readonly presence: Presence | null;
  readonly admission: Admission;
  readonly latencies: Latencies;
  readonly startWills: StartWills;
}

const foreignSession: Partial<ConnectRefusal> = {
  reasonString: 'the session of this client identifier is of another user',
};

export class SessionOpener {
  readonly #context: OpenerContext;
  readonly #publishWill: (will: PendingWill) => void;
  readonly #onResumed: (session: Session) => void;

  constructor(
    context: OpenerContext,
    publishWill: (will: PendingWill) => void,
    onResumed: (session: Session) => void,
  ) {
    this.#context = context;
    this.#onResumed = onResumed;
    this.#publishWill = publishWill;
  }

  /** Opens the connection, or refuses the client if it cannot have its session. */
  open(
    connection: Connection,
    packet: ConnectPacket,
    admission: Acceptance,
    checks: ConnectChecks,
  ): void {
    const { limits, durability, clock, latencies } = this.#context;
    const expirySeconds = this.#expirySeconds(packet);
    if (!this.#mayHaveSession(connection, packet, checks, expirySeconds)) return;
    const connack: ConnackPacket = {
      type: PacketType.connack,
      sessionPresent: false,
      reasonCode: ReasonCode.success,
    };
    const packetBytesMax = connection.negotiatePacketLimit();
    let keepAlive = packet.keepAlive;
    if (connection.isMqtt5) {
      const imposed = serverKeepAlive(keepAlive, limits.keepAliveMaxSeconds);
      connack.properties = {
        ...negotiatedProperties(connection, packet, expirySeconds, imposed, packetBytesMax),
        ...authProperties(connection, packet, admission),
      };
      declareFeatures(this.#context.features, connack.properties);
      keepAlive = imposed ?? keepAlive;
    }
    // Check the size of CONNACK before any state changes. [MQTT-3.1.2-24]
    if (!connection.takes(connack)) {
      connection.refuseFor('CONNACK exceeds its Maximum Packet Size', ReasonCode.packetTooLarge);
      return;
    }
    const refusal = this.#enter(connection, checks.session());
    if (refusal !== 0) {
      refuseAdmission(connection, refusal, this.#context.admission.bans);
      return;
    }
    this.#context.startWills.end();
    const isFirst = checks.session() === undefined;
    const isClean = packet.cleanStart || checks.hasMoved;
    const { session, isResumed } = this.#session(connection, checks, isClean, expirySeconds);
    connection.session = session;
    checks.refreshAttributes(session);
    const isChanged = this.#update(session, connection, checks, expirySeconds, isFirst);
    if (packet.will !== undefined && !checks.dropsWill)
      this.#keepWill(connection, packet.will, admission, checks);
    // 3.1 has no Session Present
    connack.sessionPresent = isResumed && packet.protocolVersion !== 3;
    welcomeSite(connection, packet, connack, this.#context);
    connection.phase = Phase.open;
    connection.packetBytesMax = connection.openPacketBytesMax;
    connection.reader.maximumPacketSize = connection.packetBytesMax;
    connection.reader.maximumOtherSize = limits.subscribeBytesMax;
    const { client, isBridge, ticket } = connection;
    const { cleanStart } = packet;
    ticket.entrance.onConnectionEvent?.({
      kind: 'accepted',
      client,
      cleanStart,
      keepAlive,
      isBridge,
    });
    connection.send(connack);
    latencies.connect.observe((clock.monotonicMs() - connection.acceptedMs) / 1000);
    connection.startKeepAlive(keepAlive);
    connection.permitUntil(admission.expiresAtMs);
    // The session's subscriptions may have been allowed under older rules, or for another user.
    checks.applyPermissions(session);
    session.attach(connection, packet.properties?.receiveMaximum);
    if (session.isDurable && (isChanged || !isResumed)) void durability!.save(session, isFirst);
    this.#announce(connection, packet, keepAlive, isResumed);
  }

  #keepWill(
    connection: Connection,
    will: Will,
    { storedIdentity }: Acceptance,
    checks: ConnectChecks,
  ): void {
    const { session, client, access } = connection;
    const { hooks, durability } = this.#context;
    const pending = new PendingWill(session!, will, client, this.#publishWill, access);
    if (durability !== null && isIntercepted(hooks, will.topic))
      pending.storedClient = writeClient(hookClient(client), storedIdentity);
    session!.will = pending;
    if (checks.suspendsWill) suspendWill(this.#context, connection);
    else pending.record(0, true);
  }

  /** Gives a session the settings of its new connection. @returns whether its record changes */
  #update(
    session: Session,
    connection: Connection,
    { owner, realm }: ConnectChecks,
    expirySeconds: number,
    isFirst: boolean,
  ): boolean {
    const { attributes, metrics, sessions } = this.#context;
    const before = attributes.of(session);
    attributes.set(session, connection.client.attributes);
    metrics.attributesRefused += connection.client.attributes?.refused ?? 0;
    // The record of a session that expires has a deadline, which a connection removes.
    const isChanged =
      expirySeconds !== neverExpires ||
      session.expirySeconds !== neverExpires ||
      session.owner !== owner ||
      session.realm !== realm ||
      (session.mountPoint ?? '') !== connection.mountPoint ||
      before?.toString() !== attributes.of(session)?.toString();
    sessions.give(session, owner);
    sessions.mount(session, connection.mountPoint);
    sessions.place(session, realm === session.mountPoint ? session.mountPoint : realm);
    connection.applyLimits();
    session.expirySeconds = expirySeconds;
    if (session.tenant !== undefined) joinTenant(connection, session.tenant, isFirst);
    return isChanged;
  }

  /** Tells the record of refusals, presence and the `onConnect` hook of a new connection. */
  #announce(
    connection: Connection,
    packet: ConnectPacket,
    keepAlive: number,
    isResumed: boolean,
  ): void {
    const { presence, hooks, hookRunner } = this.#context;
    connection.context.refusals.accepted(connection.client);
    connection.hasAssignedId =
      packet.clientId === '' && !connection.ticket.entrance.rules.usernameAsClientId;
    if (!connection.hasAssignedId)
      presence?.connected(
        connection,
        { cleanStart: packet.cleanStart, keepAlive },
        connection.session!.owner,
      );
    const result = hooks.onConnect?.(hookClient(connection.client), isResumed);
    hookRunner.watch('onConnect', connection.client, result);
  }

  /** Whether the client may resume or create its session. If not, it is refused. */
  #mayHaveSession(
    connection: Connection,
    packet: ConnectPacket,
    checks: ConnectChecks,
    expirySeconds: number,
  ): boolean {
    const { sessions, sessionTakeover, metrics } = this.#context;
    const { clientId, mountPoint } = connection.client;
    const [session, { owner }] = [checks.session(), checks];
    if (this.#context.homes?.serves(clientId) === false) {
      // No CONNACK, because some clients never reconnect after a refusal.
      connection.reasonCode = ReasonCode.serverUnavailable;
      connection.explainEnd('unavailable', 'the session is on another home, or is moving');
      connection.terminate();
      return false;
    }
    if (sessions.reserved.has(clientId) || !mayTakeOver(session, owner, sessionTakeover)) {
      metrics.connectsRefusedOwner += 1;
      const sessionOwner = sessions.reserved.has(clientId) ? null : session?.owner;
      if (sessionOwner) {
        connection.explainEnd('client_id', `its session belongs to the user ${sessionOwner}`, {
          sessionOwner,
        });
      }
      connection.refuse(ReasonCode.clientIdentifierNotValid, foreignSession, Boolean(sessionOwner));
      return false;
    }
    // Checks end in any order, and a device that has connected again has left its earlier socket.
    if ((connectionOf(session)?.connectNumber ?? 0) > connection.connectNumber) {
      connection.reasonCode = ReasonCode.sessionTakenOver;
      connection.explainEnd('taken_over', 'a later CONNECT was accepted while this one waited');
      connection.terminate();
      return false;
    }
    const why = whyNoSessionRoom(
      this.#context,
      session,
      { owner, mountPoint },
      expirySeconds,
      packet.will,
    );
    if (why === null) return tenantAdmits(connection, session);
    metrics.sessionsRefused += 1;
    connection.refuseFor(why, ReasonCode.quotaExceeded);
    return false;
  }

  /** Makes the last admission checks. @returns the reason code of a refusal, or 0 */
  #enter({ client }: Connection, session: Session | undefined): number {
    const other = connectionOf(session)?.client;
    const isTakeover =
      other?.username === client.username && other?.mountPoint === client.mountPoint;
    return this.#context.admission.enter(client, other !== undefined && isTakeover);
  }

  /** The granted Session Expiry Interval. [MQTT-3.1.2-23] */
  #expirySeconds(packet: ConnectPacket): number {
    const { sessionExpiryMaxSeconds } = this.#context.limits;
    let wanted = packet.properties?.sessionExpiryInterval ?? 0;
    if (packet.protocolVersion !== 5) wanted = packet.cleanStart ? 0 : neverExpires;
    return Math.min(wanted, sessionExpiryMaxSeconds);
  }

  /** Resumes or creates the session, and ends its previous connection. [MQTT-3.1.4-3] */
  #session(
    connection: Connection,
    checks: ConnectChecks,
    isClean: boolean,
    expirySeconds: number,
  ): { session: Session; isResumed: boolean } {
    const { sessions, metrics, durability } = this.#context;
    const current = checks.session();
    durability?.heldWills.onReturn(connection.client);
    if (current !== undefined && current.outlet !== null) {
      metrics.takeovers += 1;
      // This may end the session, and publishes a will that has no delay.
      current.outlet.disconnect(ReasonCode.sessionTakenOver);
    } else if (current !== undefined && current.context.wheel.leftMs(current) < 0) {
      // The session has expired, and only waits for the wheel's next tick.
      current.onDeadline();
    }
    const stored = current && sessions.get(current.key);
    if (stored !== undefined && !isClean) {
      sessions.resumed(stored);
      this.#onResumed(stored);
      return { session: stored, isResumed: true };
    }
    // [MQTT-3.1.2-4]
    const isDurable = expirySeconds > 0 && durability !== null;
    const key = sessions.newKey(connection.client.clientId, connection.mountPoint, stored);
    if (stored !== undefined) sessions.end(stored, isDurable && stored.key === key, 'cleanStart');
    const session = sessions.create(key, expirySeconds);
    if (isDurable) durability.begin(session);
    return { session, isResumed: false };
  }
}

function isIntercepted({ interceptPublish: hook }: OpenerContext['hooks'], topic: string): boolean {
  if (!hook) return false;
  return (
    typeof hook === 'function' || Object.keys(hook).some(one => topicMatchesFilter(topic, one))
  );
}
