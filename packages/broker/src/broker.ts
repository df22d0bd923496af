/**
 * The broker as its owner sees it: takes byte streams, speaks MQTT on them, and lets the owner
 * publish. Opens no socket, file or timer of its own: all of that is handed in.
 */
import { PacketType, ReasonCode } from '@godwit/protocol';
import type { ByteStream } from '@godwit/transport';
import { type Ban, type BanKind, type BanRequest, isMeant } from './admission/bans.ts';
import { Entrance, type EntranceOptions } from './admission/entrance.ts';
import { type AttributeChanges, Attributes } from './attributes/attributes.ts';
import { ConfirmedStream } from './connection/confirmed-stream.ts';
import { Connection, type ConnectionHandlers, Phase } from './connection/connection.ts';
import type { Context } from './context.ts';
import { Durability } from './durable/durability.ts';
import { packetHandlers } from './handlers/packet-handlers.ts';
import { checkedRefusal, isPending } from './hooks/answers.ts';
import { checkHooks } from './hooks/check-hooks.ts';
import { changedClient, hookClient, publishedMessage } from './hooks/hook-arguments.ts';
import type { AccessHooks, Awaitable, ClientInfo } from './hooks/hooks.ts';
import { type BrokerPhase, Inspector } from './inspect/inspector.ts';
import { takeLeave } from './lifecycle/take-leave.ts';
import type { Load } from './load/load-monitor.ts';
import { encodeMessage, type MessageInit } from './message/encode-message.ts';
import type { Message } from './message/message.ts';
import type { Latencies } from './metrics/latencies.ts';
import type { MessageCounts } from './metrics/message-counts.ts';
import type { Metrics } from './metrics/metrics.ts';
import { newContext } from './new-context.ts';
import type {
  AcceptOptions,
  BrokerOptions,
  CloseOptions,
  DisconnectOptions,
  PublishOptions,
} from './options/broker-options.ts';
import { checkListenerOptions, checkOptions } from './options/check-options.ts';
import { publishArguments } from './options/publish-arguments.ts';
import { isStillAllowed, keepsAll } from './permissions/reauthorize.ts';
import { distribute, unstored } from './publishing/distribute.ts';
import { type PublishedDurably, publishDurably } from './publishing/publish-durably.ts';
import type { Reader, Readers } from './reader/reader.ts';
import { ReaderTable } from './reader/reader-table.ts';
import type { Session } from './session/session.ts';
import type { PendingWill } from './session/will.ts';
import { type AckLevel, checkAckLevel, checkQuorum } from './settings/ack-level.ts';
import type { Features } from './settings/features.ts';
import { fixedLimits, type Limits, resolveLimits } from './settings/limits.ts';
import { Tracer } from './trace/tracer.ts';

/** Connections that `reauthorize` sees to before it lets other work go first. */
const reauthorizedAtOnce = 256;

/**
 * An MQTT broker on whatever streams it is given.
 *
 * @example
 * const broker = new Broker();
 * const listener = await listenTcp({ port: 1883 }, stream => broker.accept(stream));
 */
export class Broker {
  readonly metrics: Metrics;
  /** What clients have published, and what they were sent, by version and QoS. */
  readonly messageCounts: Readonly<Record<'received' | 'sent', MessageCounts>>;
  readonly latencies: Latencies;
  readonly limits: Readonly<Limits>;
  readonly features: Readonly<Features>;
  /** What is going on inside. */
  readonly inspector: Inspector;
  /** Shows what goes over connections. */
  readonly tracer: Tracer;
  readonly #context: Context;
  readonly #readers: ReaderTable;
  readonly #handlers: ConnectionHandlers;
  readonly #connections: Set<Connection>;
  readonly #endings: Map<number, number> = new Map();
  /** Of connections that come by none of their own, by what acknowledgements promise. */
  readonly #entrances: Map<AckLevel, Entrance> = new Map();
  readonly #ack: AckLevel;
  /** Set by the first {@link close}. */
  #closing: Promise<void> | null;
  #onEmpty: (() => void) | null;
  /** What the engine holds is there. */
  #isReady: boolean;

  /** @throws RangeError for an option that is unknown or out of its range */
  constructor(options: BrokerOptions = {}) {
    checkOptions(options);
    const { engine } = options;
    this.#ack = checkAckLevel(options.ack ?? 'disk');
    for (const { ack } of [options, ...(options.ackRules ?? [])]) {
      checkQuorum(ack, engine?.durability);
    }
    const context = newContext(options);
    const { metrics, received, sent, latencies, limits, features } = context;
    this.metrics = metrics;
    this.messageCounts = { received, sent };
    this.latencies = latencies;
    this.limits = limits;
    this.features = features;
    this.#context = context;
    if (engine !== undefined) {
      context.durability = new Durability(engine, context, session => this.#unrecorded(session));
      context.durability.heldWills.graceMs = options.willGraceMs ?? 0;
      context.durability.shares.configure(options.limits ?? {});
      engine.onHealth((health, error) => {
        if (health === 'failed') this.#fail(error!, options.onFailure);
      });
    }
    this.#readers = new ReaderTable(context, options.readers ?? {});
    for (const ban of options.bans ?? []) context.admission.bans.add(ban);
    const handlers = packetHandlers(this.#context, will => this.#publishWill(will));
    this.#handlers = { ...handlers, onClosed: connection => this.#onClosed(connection) };
    this.#connections = new Set();
    this.tracer = new Tracer(this.#connections, (client, error) =>
      context.hookRunner.failed('a trace callback', client, error),
    );
    this.inspector = this.#inspect();
    this.#closing = null;
    this.#onEmpty = null;
    this.#isReady = engine === undefined;
    this.#context.wheel.start();
  }

  /**
   * Takes over what the engine holds; before that nobody is let in. Not needed without an engine.
   * Rejects with `EngineError`.
   */
  async start(): Promise<void> {
    await this.#context.durability?.start(
      will => this.#publishWill(will),
      () => this.#readers.restore(),
    );
    this.#isReady = true;
  }

  /**
   * One of `BrokerOptions.readers`, once the broker has started.
   * @throws RangeError if there is no such reader
   */
  reader(name: string): Reader {
    return this.#readers.get(name);
  }

  /** Adds, changes and removes readers while the broker runs. */
  get readers(): Readers {
    return this.#readers;
  }

  /**
   * Publishes messages in order, up to the first one that is invalid or finds no room. Resolves when
   * they are as durable as acknowledged messages of a client.
   */
  publishDurably(messages: readonly MessageInit[]): Promise<PublishedDurably> {
    return publishDurably(this.#context, this.#phase() === 'running' ? messages : []);
  }

  /** Serves a client on `stream`, which must be fresh: nothing read, no handlers set. */
  accept(stream: ByteStream, { ack = this.#ack }: AcceptOptions = {}): void {
    let entrance = this.#entrances.get(ack);
    if (entrance === undefined) {
      entrance = this.#newEntrance({ ack });
      this.#entrances.set(ack, entrance);
    }
    this.#accept(stream, entrance);
  }

  /**
   * A way in of its own, with bounds of its own: make one for each listener.
   * @returns what serves a client, as {@link accept} does
   * @throws RangeError for a bound that is no whole number above 0
   */
  entrance(options: EntranceOptions): (stream: ByteStream) => void {
    checkListenerOptions(options);
    if (options.access) checkHooks(options.access, 'access');
    const entrance = this.#newEntrance(options);
    return stream => this.#accept(stream, entrance);
  }

  #newEntrance(options: EntranceOptions): Entrance {
    const { clock, limits, hooks, durability } = this.#context;
    // The handlers await every answer, whatever its declared type.
    const access = hooks as AccessHooks;
    checkQuorum(options.ack, durability?.engine.durability);
    return new Entrance(options, { ack: this.#ack, access, burstMs: limits.rateBurstMs }, clock);
  }

  #accept(stream: ByteStream, entrance: Entrance): void {
    const { metrics } = this;
    const isOpen = this.#isReady && this.#closing === null;
    if (!isOpen || this.#connections.size >= this.limits.connectionsMax) {
      metrics.connectionsRefused += 1;
      stream.destroy();
      return;
    }
    const ticket = this.#context.admission.arrive(stream.remoteAddress, entrance);
    if (ticket === null) {
      stream.destroy();
      return;
    }
    metrics.connectionsAccepted += 1;
    metrics.connectionsOpen += 1;
    const engine = this.#context.durability?.engine;
    const input = engine?.confirm === undefined ? stream : new ConfirmedStream(stream, engine);
    const connection = new Connection(this.#context, input, this.#handlers, ticket);
    const http = stream.takeHttpRequest?.();
    if (http !== undefined) this.#context.httpRequests.set(connection, http);
    this.#connections.add(connection);
    this.tracer.accepted(connection);
    connection.start();
  }

  /**
   * Publishes a message of the broker's owner.
   *
   * @returns false when no session wants it, or a bound forbids to retain or to store it
   * @throws RangeError for a topic that is no topic name, a field out of its range, or `retain`
   *   where that feature is off
   * @throws TypeError for an argument of the wrong type
   */
  publish(topic: string, payload: Uint8Array | string, options: PublishOptions = {}): boolean {
    const init = publishArguments(topic, payload, options);
    if (init.retain && !this.#context.features.retain) {
      throw new RangeError('retain: expected false, since features.retain is off');
    }
    return this.#publish(init, null);
  }

  /**
   * Changes bounds of the running broker, for what happens from now on; what is above a new bound
   * already stays. Some hold for a connection as they were when it began.
   *
   * @throws RangeError for a name that is unknown or among `fixedLimits`, or a value out of its range
   */
  setLimits(limits: Partial<Limits>): void {
    const changed = resolveLimits({ ...this.limits, ...limits });
    const fixed = fixedLimits.find(name => changed[name] !== this.limits[name]);
    if (fixed !== undefined) throw new RangeError(`limits.${fixed}: holds until the broker ends`);
    Object.assign(this.limits, changed);
    this.#context.durability?.shares.configure(limits);
  }

  /**
   * Ends the connection of a client, as its session's will and expiry say.
   *
   * @returns false when no client of this identifier is connected
   * @throws TypeError for a reason code that DISCONNECT cannot carry, or a Server Reference
   *   beside any but 0x9C and 0x9D
   */
  disconnect(clientId: string, options: DisconnectOptions = {}): boolean {
    const { reasonCode = ReasonCode.administrativeAction } = options;
    const refusal = checkedRefusal({ ...options, reasonCode }, PacketType.disconnect);
    const connection = this.#context.sessions.get(clientId)?.connection;
    if (!connection) return false;
    connection.disconnect(reasonCode, refusal);
    return true;
  }

  /**
   * Changes what is known of a client, by path, as `{ 'preferred.language': 'zh', site: null }`; null
   * removes a path and what is below it, all others stay. In force at once: the client is judged
   * anew, as by {@link reauthorize}. It lasts as long as the session, unless another user comes with it.
   *
   * @returns the attributes as they are now, once they are stored; undefined without such a session
   * @throws RangeError for what is no path, and beyond `limits.attributeBytesMax`; then all stay
   */
  async setAttributes(
    clientId: string,
    changes: AttributeChanges,
  ): Promise<Attributes | undefined> {
    const { sessions, attributes, limits, durability, clock } = this.#context;
    const session = sessions.get(clientId);
    if (session === undefined) return undefined;
    const before = attributes.of(session) ?? Attributes.none;
    const changed = before.changed(changes, limits.attributeBytesMax);
    attributes.set(session, changed);
    const { connection } = session;
    if (connection !== null) {
      connection.client = changedClient(connection.client, { attributes: changed });
    }
    if (session.durable !== null) await durability!.records.putSession(session, clock.wallMs());
    await this.#reauthorize(client => client.clientId === clientId);
    return changed;
  }

  /**
   * How many connections ended, by reason code, but for those that their clients ended: refused with
   * CONNACK, sent away with DISCONNECT, or broken (0x80).
   */
  get endings(): ReadonlyMap<number, number> {
    return this.#endings;
  }

  /** How busy the broker is: what its limits `loopDelayMaxMs` and `memoryBytesMax` bound. */
  get load(): Load {
    return this.#context.load.load;
  }

  /**
   * Bans a client identifier, a user name, an address or a network, and ends the connections of
   * those it is for (0x98). They are refused with 0x8A from then on, before anybody is asked who they
   * are (`connectsRefusedBanned`). With an engine bans survive the broker.
   *
   * @param isStored false: it ends with the broker, as those of `BrokerOptions.bans`
   * @returns how many connections it ended, once the ban is stored
   * @throws RangeError for a field out of its range, and at `limits.bansMax`; `EngineError` when it
   *   cannot be stored: then it holds until the broker ends
   * @example
   * await broker.ban({ kind: 'address', value: '198.51.100.0/24', seconds: 3600, reason: 'scanners' });
   */
  async ban(request: BanRequest, isStored = true): Promise<number> {
    const { bans } = this.#context.admission;
    const ban = bans.add(request);
    const stored = isStored ? bans.store(ban) : undefined;
    const isBanned = isMeant(request);
    let ended = 0;
    for (const connection of this.#connections) {
      if (!isBanned(connection.client)) continue;
      connection.disconnect(ReasonCode.administrativeAction);
      ended += 1;
    }
    await stored;
    return ended;
  }

  /**
   * Lets in again who was banned. What `BrokerOptions.bans` has is back with the next broker.
   * @returns false when there is no such ban, true once it is gone for good
   * @throws EngineError
   */
  unban(kind: BanKind, value: string): Promise<boolean> {
    return this.#context.admission.bans.remove(kind, value);
  }

  /** The ban that keeps a client out, by its names and its address; undefined where none does. */
  banOf(client: ClientInfo): Ban | undefined {
    return this.bans.find(ban => isMeant(ban)(client));
  }

  /** The bans that are in force, the oldest first. */
  get bans(): readonly Ban[] {
    const { admission, clock } = this.#context;
    return admission.bans
      .list()
      .map(ban => ({ ...ban, expiresAtMs: ban.expiresAtMs && clock.toCalendar(ban.expiresAtMs) }));
  }

  /**
   * Asks the hooks again about all who are connected, because what they answer has changed. A
   * client that is not welcome any more, or has lost a subscription or its will, is told so by the
   * end of its connection (0x87); what it may publish is asked anew. Sessions of clients that are
   * away are seen to when these come back.
   *
   * @param isMeant whom to ask about; everybody by default
   * @returns how many connections it ended, once all answers are there
   */
  reauthorize(isMeant?: (client: ClientInfo) => boolean): Promise<number> {
    return this.#reauthorize(client => isMeant === undefined || isMeant(hookClient(client)));
  }

  async #reauthorize(isMeant: (client: ClientInfo) => Awaitable<boolean>): Promise<number> {
    const { clock, hookRunner } = this.#context;
    hookRunner.rulesVersion += 1;
    let ended = 0;
    let seen = 0;
    for (const connection of this.#connections) {
      seen += 1;
      // Others get their turn in between.
      if (seen % reauthorizedAtOnce === 0) await new Promise<void>(next => clock.defer(next));
      if (connection.phase !== Phase.open) continue;
      const meant = hookRunner.withinTime(isMeant(connection.client), true);
      if (!(isPending(meant) ? await meant : meant)) continue;
      if (await keepsAll(connection)) continue;
      connection.disconnect(ReasonCode.notAuthorized);
      ended += 1;
    }
    return ended;
  }

  /**
   * Ends a session for good, after the connection (0x98) if there is one: its subscriptions and
   * what waits for the client are gone, its will is published if that was still to come.
   *
   * @returns false when there is no session of this client identifier
   */
  endSession(clientId: string): boolean {
    const { sessions } = this.#context;
    if (sessions.get(clientId) === undefined) return false;
    this.disconnect(clientId);
    // The connection may have been all that held it.
    const session = sessions.get(clientId);
    if (session !== undefined) sessions.end(session);
    return true;
  }

  /**
   * Takes no more messages from clients, tells each goodbye (0x8B) once it has been sent what waits for
   * it in memory, and stops, the engine too. Resolves when all connections are gone, at the latest after
   * `limits.closeGraceMs`, and everything is stored. Listeners are their
   * owner's to close, before this.
   */
  close(options: CloseOptions = {}): Promise<void> {
    // Not before this is set: a hook that hears of a disconnection may call it, too.
    this.#closing ??= Promise.resolve().then(() => this.#close(options));
    return this.#closing;
  }

  #inspect(): Inspector {
    const context = this.#context;
    return new Inspector({
      context,
      connections: this.#connections,
      phase: () => this.#phase(),
      storage: () => context.durability?.health,
    });
  }

  #phase(): BrokerPhase {
    if (this.#closing !== null) return 'closing';
    return this.#isReady ? 'running' : 'starting';
  }

  async #close({ serverReference, notify = true }: CloseOptions): Promise<void> {
    // A Server Reference stands with 0x9C and 0x9D only.
    const { serverShuttingDown, useAnotherServer } = ReasonCode;
    const reasonCode = serverReference === undefined ? serverShuttingDown : useAnotherServer;
    const { clock, limits } = this.#context;
    const lastMs = clock.monotonicMs() + limits.closeGraceMs;
    // Nobody is told that we have it, so it is published again: to another server, or to the next us.
    this.#handlers.onPublish = () => undefined;
    this.#handlers.onPublishRefused = () => undefined;
    await takeLeave([...this.#connections], clock, limits.closeGraceMs / 2, connection =>
      connection.disconnect(reasonCode, notify ? { serverReference } : null),
    );
    if (this.#connections.size > 0) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#onEmpty = resolve;
      const timer = clock.after(Math.max(0, lastMs - clock.monotonicMs()), resolve);
      await promise;
      timer.cancel();
      for (const connection of this.#connections) connection.terminate();
    }
    this.#context.wheel.stop();
    this.#context.hookRunner.stop();
    this.#readers.close();
    await this.#context.durability?.stop(this.limits.closeGraceMs);
  }

  /** There is no room to remember the session, so it must not be promised to its client. */
  #unrecorded(session: Session): void {
    this.#context.metrics.sessionsRefused += 1;
    session.connection?.disconnect(ReasonCode.quotaExceeded);
    if (this.#context.sessions.get(session.clientId) === session) {
      this.#context.sessions.end(session);
    }
  }

  /** What was not acknowledged never will be; whoever is still here has to go elsewhere. */
  #fail(error: Error, onFailure: ((error: Error) => void) | undefined): void {
    this.#closing ??= Promise.resolve();
    for (const connection of this.#connections) connection.terminate();
    this.#context.wheel.stop();
    this.#context.hookRunner.stop();
    this.#context.hookRunner.notify('onFailure', null, () => onFailure?.(error));
  }

  /**
   * @param will whose message it is; null: the owner's
   * @param onUnstored gets the message when some do not have it, for there is no room to store it
   */
  #publish(
    init: MessageInit,
    will: PendingWill | null,
    onUnstored: (message: Message) => void = () => {
      this.metrics.messagesDroppedStorageFull += 1;
    },
  ): boolean {
    const { router, clock, hooks, hookRunner, retained } = this.#context;
    const message = encodeMessage(init, will?.client.clientId ?? '');
    message.startExpiry(clock.wallMs());
    message.account = retained.accounts.of(will?.account ?? '');
    message.willId = will?.id ?? 0;
    const route = router.route(message.bytes, message.topicStart, message.topicEnd);
    if (will === null && this.#context.queueGate.rejects(message, route)) {
      this.metrics.messagesDroppedQueueFull += 1;
      return false;
    }
    if (hooks.onPublish !== undefined) {
      const call = (): unknown => hooks.onPublish?.(null, publishedMessage(message));
      // The caller of `publish` gets a thrown error and can retry. Nobody can resend a will.
      if (will === null) hookRunner.watch('onPublish', null, call());
      else hookRunner.notify('onPublish', will.client, call);
    }
    router.refresh(route);
    const distributed = distribute(this.#context, message, route, null, 0);
    if (distributed === unstored) onUnstored(message);
    return distributed.reasonCode === ReasonCode.success;
  }

  /** What its client may publish can have changed since it went. */
  #publishWill(will: PendingWill): void {
    const isAllowed = isStillAllowed(will, this.#context);
    if (isPending(isAllowed)) void isAllowed.then(answer => this.#speak(will, answer));
    else this.#speak(will, isAllowed);
  }

  #speak(pending: PendingWill, isAllowed: boolean): void {
    const { will, client } = pending;
    const { durability, hookRunner } = this.#context;
    // The will stays on record for the next start.
    if (hookRunner.isStopped) return;
    let isLate = false;
    if (isAllowed) {
      this.metrics.willsPublished += 1;
      const { willDelayInterval: _, ...properties } = will.properties ?? {};
      try {
        this.#publish({ ...will, properties }, pending, message => {
          isLate = true;
          void this.#storeWill(pending, message);
        });
      } catch (error) {
        hookRunner.failed('publishing a will', client, error);
      }
    } else this.metrics.publishesUnauthorized += 1;
    if (!isLate) durability?.published(pending);
  }

  /** There is nobody who could be told: a will waits for room, within what may wait in memory. */
  async #storeWill(pending: PendingWill, message: Message): Promise<void> {
    const { queued, durability } = this.#context;
    if (queued.hasRoomFor(message.size)) {
      const kept = message.kept();
      queued.add(kept);
      await durability!.late.store(kept, () => true);
      queued.remove(kept);
    } else this.metrics.messagesDroppedStorageFull += 1;
    durability!.published(pending);
  }

  #onClosed(connection: Connection): void {
    this.#connections.delete(connection);
    this.tracer.closed(connection);
    this.#context.admission.leave(connection.ticket);
    this.metrics.connectionsOpen -= 1;
    const { reasonCode, closedByClient } = connection;
    if (!closedByClient) this.#endings.set(reasonCode, (this.#endings.get(reasonCode) ?? 0) + 1);
    if (this.#connections.size === 0) this.#onEmpty?.();
  }
}
