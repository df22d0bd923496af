/**
 * The reference model of what a broker must and may do. It observes all packets and process events,
 * and lists the violations. It shares only the packet decoder with the broker.
 */
import type { ConnackPacket, ConnectPacket } from '@godwit/protocol';
import { ConnectionModel, type ConnectionModelEvents } from './connection-model.ts';
import { checkGroup } from './group-check.ts';
import { Ledger } from './ledger.ts';
import { never, type Published } from './published.ts';
import { SessionModel } from './session-model.ts';
import { WillModel } from './will-model.ts';

/** The broker's deadlines are in whole seconds. */
const slackMs = 2000;
/** After this long without disk trouble, all pending writes are durable. */
const settledMs = 3000;
const endless = 0xffffffff;

interface ClientModel {
  readonly clientId: string;
  session: SessionModel | null;
  connection: ConnectionModel | null;
  /** When the previous session ended. A crash soon afterwards may bring it back. */
  endedMs: number;
  /** True if a crash has left it uncertain whether the client has a session. */
  isVague: boolean;
  readonly wills: WillModel[];
}

export interface ModelOptions {
  readonly wallMs: () => number;
  /** Gets a line for each packet that passes. */
  readonly note: (line: string) => void;
  /** Full queues may drop messages. */
  readonly mayDrop: boolean;
  /** The policy is `reject`: a full queue drops no acknowledged message. */
  readonly rejects: boolean;
  /** There are several homes, so an acknowledged message may still be on its way. */
  readonly hasHops: boolean;
}

export class Model implements ConnectionModelEvents {
  readonly ledger: Ledger;
  readonly #mayDrop: boolean;
  readonly #rejects: boolean;
  readonly #clients: Map<string, ClientModel>;
  #connections: number;
  /** Whether the disk currently refuses writes. */
  #isTroubled: boolean;
  #troubleEndedMs: number;

  constructor({ wallMs, note, mayDrop, rejects, hasHops }: ModelOptions) {
    this.ledger = new Ledger(wallMs, note, hasHops);
    this.#mayDrop = mayDrop;
    this.#rejects = rejects;
    this.ledger.hasGaps = mayDrop && !rejects;
    this.#clients = new Map();
    this.#connections = 0;
    this.#isTroubled = false;
    this.#troubleEndedMs = 0;
  }

  get faults(): readonly string[] {
    return this.ledger.faults;
  }

  /** Watches a new connection. */
  watch(): ConnectionModel {
    this.#connections += 1;
    return new ConnectionModel(this.#connections, this.ledger, this);
  }

  /** Records that the disk became full or has space again. */
  troubled(isTroubled: boolean): void {
    this.#isTroubled = isTroubled;
    if (!isTroubled) this.#troubleEndedMs = this.ledger.wallMs();
  }

  accepted(connection: ConnectionModel, connack: ConnackPacket): SessionModel {
    const { ledger } = this;
    const connect = connection.connect!;
    const client = this.#client(connect.clientId);
    const nowMs = ledger.wallMs();
    if (client.connection !== null) {
      client.connection.outdatedAt = ledger.now;
      client.connection.outdatedMs = nowMs;
      this.#over(client, client.connection);
    }
    // On a troubled disk, even a will that subscribers have seen may still wait to be stored.
    connection.followsWill = client.wills.some(will => !will.isOver || this.#isTroubled);
    const before = client.session;
    const existence = this.#existence(client, nowMs);
    const expected = connect.cleanStart ? 'none' : existence;
    const isSilent = connect.protocolVersion === 3;
    const isResumed = isSilent ? expected === 'there' : connack.sessionPresent;
    if (isSilent ? connack.sessionPresent : (expected === 'there') !== isResumed) {
      if (isSilent || expected !== 'either') {
        ledger.fail(`${client.clientId}: Session Present ${isResumed}, its session: ${expected}`);
      }
    }
    const expirySeconds = expiryOf(connect);
    let session: SessionModel;
    if (isResumed && before !== null) {
      session = before;
      if (expected === 'either') this.#blur(session);
      this.#resumedWills(client, nowMs);
    } else {
      if (before !== null) this.#end(client, before, nowMs);
      // Any uncertain earlier session ends now too.
      if (client.isVague) client.endedMs = nowMs;
      session = new SessionModel(client.clientId, ledger.now, nowMs, expirySeconds);
      session.isVague = isSilent && expected === 'either';
      // It is also unknown whether the old will is cancelled or due.
      if (session.isVague) for (const will of client.wills) will.isOver = true;
      client.session = session;
    }
    // After a crash, the recovered session may have a different expiry.
    if (session.expirySeconds !== expirySeconds || client.isVague) session.changedMs = nowMs;
    client.isVague = false;
    session.expirySeconds = expirySeconds;
    session.endsFromMs = Number.POSITIVE_INFINITY;
    session.endsByMs = Number.POSITIVE_INFINITY;
    session.endedAt = never;
    client.connection = connection;
    const sizeMax = connect.properties?.maximumPacketSize ?? never;
    if (sizeMax !== never) ledger.reassignments += 1;
    session.sizeLeast = Math.min(session.sizeLeast, sizeMax);
    for (const message of session.due) if (message.sizeMax > sizeMax) session.due.delete(message);
    this.#will(client, connect, session, nowMs);
    return session;
  }

  acknowledged(message: Published, isAgain: boolean, keptAt: number = never): void {
    if (this.#mayDrop && !this.#rejects) return;
    for (const client of this.#clients.values()) this.#owe(client, message, isAgain, keptAt);
  }

  closed(connection: ConnectionModel): void {
    const client = this.#clients.get(connection.connect?.clientId ?? '');
    if (client?.connection !== connection) return;
    const session = client.session!;
    // The broker ends a new session whose record finds no room, and the client may be gone by then.
    // It notices new room only at its next try to write.
    const hadNoRoom = this.#isTroubled || this.#troubleEndedMs + settledMs > session.startedMs;
    const isNew = this.ledger.wallMs() - session.startedMs < settledMs;
    if (hadNoRoom && isNew && session.isDurable && !session.isOnRecord) client.isVague = true;
    this.#over(client, connection);
  }

  /** A broker's process is gone. */
  crashed(isHomeOf: (clientId: string) => boolean): void {
    const { ledger } = this;
    ledger.now += 1;
    ledger.crashes += 1;
    ledger.reassignments += 1;
    const nowMs = ledger.wallMs();
    for (const client of this.#clients.values()) {
      if (!isHomeOf(client.clientId)) continue;
      const { session, connection } = client;
      client.connection = null;
      if (!this.#isSettled(client.endedMs)) client.isVague = true;
      for (const will of client.wills)
        will.crash(this.#isSettled(will.changedMs + ledger.autosaveMs));
      if (session === null || session.endedAt !== never) continue;
      if (!session.isDurable) {
        session.endedAt = ledger.now;
        continue;
      }
      if (ledger.transit.hasHops) session.restartFeeds();
      if (!session.isOnRecord && !this.#isSettled(session.startedMs)) client.isVague = true;
      if (!this.#isSettled(session.changedMs)) client.isVague = true;
      if (!this.#isSettled(session.recoveredMs)) session.endsByMs = Number.POSITIVE_INFINITY;
      if (connection === null) continue;
      const { expirySeconds } = session;
      const isEndless = expirySeconds === endless;
      session.endsFromMs = isEndless ? Number.POSITIVE_INFINITY : nowMs + expirySeconds * 1000;
      session.endsByMs = Number.POSITIVE_INFINITY;
    }
  }

  /** Records that the broker accepts clients again. */
  ready(isHomeOf: (clientId: string) => boolean): void {
    const nowMs = this.ledger.wallMs();
    for (const { clientId, session, wills } of this.#clients.values()) {
      if (!isHomeOf(clientId)) continue;
      if (session !== null && session.endsFromMs !== Number.POSITIVE_INFINITY) {
        if (session.endsByMs === Number.POSITIVE_INFINITY) {
          session.endsByMs = nowMs + session.expirySeconds * 1000;
          session.recoveredMs = nowMs;
        }
      }
      for (const will of wills) {
        if (!will.isOver) will.await(nowMs, will.session.expirySeconds);
      }
    }
  }

  /** Runs the time-based checks. All brokers must be ready. */
  tick(): void {
    if (this.#isTroubled || this.#mayDrop) return;
    const nowMs = this.ledger.wallMs();
    for (const client of this.#clients.values()) {
      for (const will of client.wills) {
        if (will.isOver || nowMs < will.dueMs + settledMs) continue;
        will.isOver = true;
        this.ledger.transit.after(() => this.acknowledged(will.message, true));
      }
      // Drop old wills that are finished.
      const settled = client.wills.findIndex(will => !will.isOver);
      if (settled > 8) client.wills.splice(0, settled - 8);
    }
  }

  /** Runs the final checks, after all messages have had time to arrive and be read. */
  finish(): void {
    this.ledger.transit.finish();
    const sessions = [...this.#clients.values()].flatMap(({ session }) => session ?? []);
    checkGroup(this.ledger, sessions, this.#mayDrop && !this.#rejects);
    const nowMs = this.ledger.wallMs();
    for (const { clientId, session, connection } of this.#clients.values()) {
      if (connection !== null && connection.unanswered.length > 0) {
        this.ledger.fail(`${clientId} was not answered ${connection.unanswered}`);
      }
      if (session === null || connection === null || session.isVague) continue;
      if (!this.#mayDrop) this.#checkRetainedCame(session);
      const unreleased = session.unreleased(this.ledger.crashes, this.#mayDrop);
      if (unreleased.length > 0) this.ledger.fail(`${clientId} got no PUBREL for ${unreleased}`);
      for (const { name, topic, expiresAtMs } of session.due) {
        if (expiresAtMs !== 0 && expiresAtMs <= nowMs) continue;
        this.ledger.fail(`${clientId} never got ${name} on ${topic}, which was acknowledged`);
      }
    }
  }

  /** A client has just subscribed to everything, and was given all that is retained. */
  probed(clientId: string): void {
    const session = this.#clients.get(clientId)?.session ?? null;
    if (session === null) return;
    const since = session.subscriptions[0].from;
    const soonMs = this.ledger.wallMs() + slackMs;
    for (const topic of this.ledger.retained.topics) {
      const candidates = this.ledger.retained.candidates(topic, since);
      const isThere = candidates.every(
        one => one !== null && (one.expiresAtMs === 0 || one.expiresAtMs > soonMs),
      );
      if (isThere && !candidates.some(one => session.hasBegun(one!))) {
        const names = candidates.map(one => one!.name).join(' or ');
        this.ledger.fail(`${topic} should have had ${names} retained`);
      }
    }
  }

  /** A subscription gets each message that has been retained ever since its SUBSCRIBE. */
  #checkRetainedCame(session: SessionModel): void {
    const { retained } = this.ledger;
    for (const subscription of session.subscriptions) {
      if (subscription.isShared || subscription.leavingAt !== never) continue;
      const { qos, retainHandling, from, grantedAt } = subscription.requests.at(-1)!;
      if (qos === 0 || retainHandling !== 0 || grantedAt === never) continue;
      for (const topic of retained.topics) {
        const [message, ...others] = retained.candidates(topic, from);
        if (!message || others.length > 0 || !subscription.matches(topic)) continue;
        const mayBeSkipped =
          message.qos === 0 || message.expiresAtMs !== 0 || message.sizeMax > session.sizeLeast;
        if (mayBeSkipped || session.hasBegun(message)) continue;
        this.ledger.fail(`${session.clientId} never got ${message.name}, retained on ${topic}`);
      }
    }
  }

  #client(clientId: string): ClientModel {
    let client = this.#clients.get(clientId);
    if (client === undefined) {
      const endedMs = Number.NEGATIVE_INFINITY;
      client = { clientId, session: null, connection: null, endedMs, isVague: false, wills: [] };
      this.#clients.set(clientId, client);
    }
    return client;
  }

  #existence({ session, isVague }: ClientModel, nowMs: number): 'there' | 'none' | 'either' {
    if (session === null) return 'none';
    if (isVague) return 'either';
    if (session.endedAt !== never || nowMs > session.endsByMs + slackMs) return 'none';
    return nowMs < session.endsFromMs ? 'there' : 'either';
  }

  #isSettled(sinceMs: number): boolean {
    if (this.#isTroubled) return false;
    return this.ledger.wallMs() - Math.max(sinceMs, this.#troubleEndedMs) > settledMs;
  }

  #blur(session: SessionModel): void {
    session.isVague = true;
    // The session was resumed, so it is stored; it may not be the last session seen.
    session.isDurable = true;
    session.due.clear();
  }

  #end(client: ClientModel, session: SessionModel, nowMs: number): void {
    if (session.isDurable) client.endedMs = nowMs;
    if (session.endedAt === never) session.endedAt = this.ledger.now;
    this.ledger.reassignments += 1;
    session.due.clear();
    // The end of the session ends the will delay.
    for (const will of client.wills) {
      if (!will.isOver && will.dueMs !== never) will.await(nowMs, 0);
    }
  }

  /** The client's connection is over. */
  #over(client: ClientModel, connection: ConnectionModel): void {
    client.connection = null;
    const session = client.session!;
    const nowMs = this.ledger.wallMs();
    const sizeMax = connection.connect?.properties?.maximumPacketSize;
    if (sizeMax !== undefined) session.pastSizeLimits.push({ sizeMax, until: this.ledger.now });
    const { goodbye } = connection;
    if (goodbye?.expirySeconds !== undefined) session.expirySeconds = goodbye.expirySeconds;
    const { expirySeconds } = session;
    if (expirySeconds !== endless) session.changedMs = nowMs;
    this.ledger.reassignments += 1;
    const will = client.wills.findLast(one => !one.isOver && one.dueMs === never);
    if (goodbye?.reasonCode !== 0 || goodbye.isLate) will?.await(nowMs, expirySeconds);
    // The Keep Alive may have ended the connection first, unseen behind its blocked output.
    else if (connection.hasMissedKeepAlive && connection.blockedMs > 0) will?.leaveOpen(nowMs);
    else will?.discard(nowMs);
    if (expirySeconds === 0) this.#end(client, session, nowMs);
    else if (expirySeconds !== endless) {
      session.endsByMs = nowMs + expirySeconds * 1000;
      session.endsFromMs = session.endsByMs - connection.blockedMs;
    }
  }

  #resumedWills(client: ClientModel, nowMs: number): void {
    for (const will of client.wills) {
      if (will.isOver) continue;
      // Near the will's deadline, either order of events is allowed.
      if (will.fromMs > nowMs) will.discard(nowMs);
      else if (nowMs < will.dueMs + slackMs) will.isOver = true;
    }
  }

  #will(client: ClientModel, { will }: ConnectPacket, session: SessionModel, nowMs: number): void {
    if (will === undefined) return;
    const message = this.ledger.enter(will, client.clientId, undefined, true);
    message.origins.add(session);
    const delaySeconds = will.properties?.willDelayInterval ?? 0;
    client.wills.push(new WillModel(message, session, delaySeconds, nowMs));
  }

  /**
   * Records that the message must reach the session, if the session is certainly entitled to it.
   *
   * @param isAgain whether it may have been routed during an earlier connection of the client
   */
  #owe(client: ClientModel, message: Published, isAgain: boolean, keptAt: number): void {
    const { session, connection } = client;
    if (session === null || session.isVague || session.got.has(message.name)) return;
    if (connection === null && this.#existence(client, this.ledger.wallMs()) !== 'there') return;
    if (session.startedAt >= message.firstIn || session.endedAt !== never) return;
    const sizeMax = connection?.connect?.properties?.maximumPacketSize ?? never;
    if (message.sizeMax > (isAgain ? session.sizeLeast : sizeMax)) return;
    // A message may go out before its answer: with autosave, or if its publisher does not read.
    const met = session.pastSizeLimits;
    if (met.some(one => one.until >= message.firstIn && message.sizeMax > one.sizeMax)) return;
    const { isSure, qosMin, shares } = session.entitlement(message, keptAt);
    // With a shared subscription too, the model cannot tell which copy the session got.
    if (isSure && shares === 0 && qosMin > 0) session.due.add(message);
  }
}

/** Seconds that the session is to outlive its connection. */
function expiryOf({ protocolVersion, cleanStart, properties }: ConnectPacket): number {
  if (protocolVersion === 5) return properties?.sessionExpiryInterval ?? 0;
  return cleanStart ? 0 : endless;
}
