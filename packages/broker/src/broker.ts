/**
 * The broker's public API. A broker speaks MQTT on the byte streams that it is given. It opens no
 * socket or file itself, and its clock can be injected. Members that only the server needs have the
 * tag `internal`, which the archives turn into `deprecated`, so that editors list them last.
 */

import type { ByteStream } from '@godwit/transport';
import { type Ban, type BanKind, type BanRequest, banMatcher } from './admission/bans.ts';
import { Entrance, type EntranceOptions, type PublishDecided } from './admission/entrance.ts';
import { Assembly } from './assembly.ts';
import type { Attributes } from './attributes/attributes.ts';
import type { AttributeValues } from './attributes/flat-attributes.ts';
import type { ClientControl } from './control/client-control.ts';
import { type DryRun, dryRun } from './control/dry-run.ts';
import type { TenantControl } from './control/tenant-control.ts';
import type { ClientInfo } from './hooks/hook-types.ts';
import type { AccessHooks } from './hooks/hooks.ts';
import type { Inspector } from './inspect/inspector.ts';
import { type ClientTraffic, measureTraffic, type TrafficQuery } from './inspect/traffic.ts';
import { BurstSampler } from './last-messages/burst-sampler.ts';
import type { LastMessages } from './last-messages/last-messages.ts';
import type { Drains } from './lifecycle/drains.ts';
import type { Load } from './load/load-monitor.ts';
import type { MemoryReport, UserMemory } from './load/memory-budget.ts';
import type { MessageInit } from './message/encode-message.ts';
import type { Latencies } from './metrics/latencies.ts';
import type { MessageCounts } from './metrics/message-counts.ts';
import type { Metrics } from './metrics/metrics.ts';
import type { BrokerParts } from './new-context.ts';
import { explainAedesMembers } from './options/aedes-members.ts';
import type {
  AcceptOptions,
  BrokerOptions,
  CloseOptions,
  DisconnectOptions,
  PublishOptions,
} from './options/broker-options.ts';
import { checkEntranceOptions, checkOptions } from './options/check-options.ts';
import { durableArguments, publishArguments } from './options/publish-arguments.ts';
import type { BrokerSubscription, SubscribeOptions } from './program/broker-subscription.ts';
import { LocalSubscription } from './program/local-subscription.ts';
import { SubscriptionHandle } from './program/subscription-handle.ts';
import { type PublishedDurably, publishDurably } from './publishing/publish-durably.ts';
import type { Reader, Readers } from './reader/reader.ts';
import type { RefusalLog } from './refusals/refusal-log.ts';
import { admitsTopic, controlCharacterFault } from './routing/control-characters.ts';
import type { PayloadSchema } from './schemas/payload-schemas.ts';
import { type AckLevel, checkAckLevel, checkQuorum } from './settings/ack-level.ts';
import { chooseBounds } from './settings/chosen-bounds.ts';
import type { ClientLimitRule } from './settings/client-limits.ts';
import type { Features } from './settings/features.ts';
import { fixedLimits, type Limits, resolveLimits } from './settings/limits.ts';
import type { Mesh } from './shares/mesh-types.ts';
import type { Queues, Streams } from './streams/stream-types.ts';
import type { Tracer } from './trace/tracer.ts';

/**
 * An MQTT broker on whatever streams it is given.
 *
 * @example
 * const broker = new Broker();
 * const listener = await listenTcp({ port: 1883 }, stream => broker.accept(stream));
 */
export class Broker {
  readonly metrics: Metrics;
  /**
   * Messages received from clients and sent to them, by MQTT version and QoS.
   * @internal
   */
  readonly messageCounts: Readonly<Record<'received' | 'sent', MessageCounts>>;
  /**
   * Histograms of the broker's own delays.
   * @internal
   */
  readonly latencies: Latencies;
  readonly limits: Readonly<Limits>;
  readonly features: Readonly<Features>;
  /** Read-only views of sessions, subscriptions and retained messages. */
  readonly inspector: Inspector;
  /**
   * Says how the broker would treat a client's request, without changing anything.
   * @internal
   */
  readonly dryRun: DryRun;
  /** Shows the packets of connections. */
  readonly tracer: Tracer;
  /**
   * This broker's place among other homes; undefined without `BrokerOptions.mesh`.
   * @internal
   */
  readonly mesh: Mesh | undefined;
  /** The streams, which keep messages for replay. */
  readonly streams: Streams;
  /** The work queues, which give each message to one worker until it succeeds. */
  readonly queues: Queues;
  readonly #context: BrokerParts;
  readonly #assembly: Assembly;
  readonly #clients: ClientControl;
  /** The entrances that {@link accept} uses, one per acknowledgement level. */
  readonly #entrances: Map<AckLevel, Entrance> = new Map();
  readonly #ack: AckLevel;

  static {
    explainAedesMembers(Broker.prototype, broker =>
      #context in broker ? broker.#context.hooks : undefined,
    );
  }

  /** @throws RangeError for an option that is unknown or out of its range */
  constructor(options: BrokerOptions = {}) {
    checkOptions(options);
    this.#ack = checkAckLevel(options.ack ?? 'disk');
    for (const { ack } of [options, ...(options.ackRules ?? [])]) {
      checkQuorum(ack, options.engine?.durability);
    }
    this.#assembly = new Assembly(options);
    const { context, clients, connections, readers, streams, home, inspector } = this.#assembly;
    this.#context = context;
    this.#clients = clients;
    this.metrics = context.metrics;
    this.messageCounts = { received: context.received, sent: context.sent };
    this.latencies = context.latencies;
    this.limits = context.limits;
    this.features = context.features;
    this.mesh = home;
    this.streams = streams.streams;
    this.queues = streams.queues;
    this.dryRun = dryRun(context, readers);
    this.tracer = connections.tracer;
    this.inspector = inspector;
  }

  /**
   * Loads the engine's data. Connections are refused until then. A broker without an engine needs
   * no start. Rejects with `EngineError`.
   */
  start(): Promise<void> {
    return this.#assembly.start();
  }

  /**
   * Keeps the wills of {@link start} for the calls of {@link subscribe} before the first client.
   * @internal
   */
  keepStartWills(): void {
    this.#context.startWills.begin();
  }

  /**
   * One of `BrokerOptions.readers`, once the broker has started.
   * @throws RangeError if there is no such reader
   */
  reader(name: string): Reader {
    return this.#assembly.readers.get(name);
  }

  /** Disconnects clients gradually before maintenance. */
  get drains(): Drains {
    return this.#assembly.connections.drains;
  }

  /**
   * The usage and the data of each mount point's clients.
   * @internal
   */
  get tenants(): TenantControl {
    return this.#assembly.tenants;
  }

  /** Adds, changes and removes readers while the broker runs. */
  get readers(): Readers {
    return this.#assembly.readers;
  }

  /**
   * Publishes messages in order, up to the first one that is invalid or finds no room. Resolves when
   * they are as durable as acknowledged messages of a client. A call also ends early after 20 ms of
   * checking schemas.
   * @param waitsForQos0 with false, QoS 0 waits neither for a sync nor for room on the disk, like a client's
   */
  publishDurably(
    messages: readonly MessageInit[],
    waitsForQos0: boolean = true,
  ): Promise<PublishedDurably> {
    const checked = durableArguments(messages);
    return publishDurably(
      this.#context,
      this.#assembly.lifecycle.phase === 'running' ? checked : [],
      false,
      waitsForQos0,
    );
  }

  /** Serves a client on `stream`, which must be fresh: nothing read, no handlers set. */
  accept(stream: ByteStream, { ack = this.#ack }: AcceptOptions = {}): void {
    let entrance = this.#entrances.get(ack);
    if (entrance === undefined) {
      entrance = this.#newEntrance({ ack });
      this.#entrances.set(ack, entrance);
    }
    this.#assembly.accept(stream, entrance);
  }

  /**
   * Creates an entrance with its own limits. Use one for each listener.
   *
   * @param onPublishDecided called for each PUBLISH. `authorizePublish` is then asked about every
   *   message, which is slow: use it for people, not for devices.
   * @returns a function that serves a client, like {@link accept}
   * @throws RangeError if a limit is not a positive integer
   */
  entrance(
    options: EntranceOptions,
    onPublishDecided?: PublishDecided,
  ): (stream: ByteStream, node?: string) => void {
    checkEntranceOptions(options, this.#context.hooks);
    const entrance = this.#newEntrance(options);
    this.tenants.addListeners([entrance]);
    entrance.onPublishDecided = onPublishDecided;
    return (stream, node) => this.#assembly.accept(stream, entrance, node);
  }

  #newEntrance(options: EntranceOptions): Entrance {
    const { clock, limits, hooks, durability } = this.#context;
    // The handlers await every answer, whatever its declared type.
    const access = hooks as AccessHooks;
    checkQuorum(options.ack, durability?.engine.durability);
    return new Entrance(options, { ack: this.#ack, access, burstMs: limits.rateBurstMs }, clock);
  }

  /**
   * Publishes a message from the embedding program.
   *
   * @returns false if nobody has subscribed, a schema or hook refuses the message, or a limit
   *   prevents retaining or storing it
   * @throws RangeError for an invalid topic, a field out of range, or `retain` while that feature
   *   is off
   * @throws TypeError for an argument of the wrong type
   */
  publish(topic: string, payload: Uint8Array | string, options: PublishOptions = {}): boolean {
    const init = publishArguments(topic, payload, options);
    if (init.retain && !this.#context.features.retain) {
      throw new RangeError('retain: expected false, since features.retain is off');
    }
    // A retained message from the time when its topic was allowed can still be removed.
    const isRemoval = init.retain && init.payload.length === 0;
    if (!isRemoval && !admitsTopic(this.#context, null, topic))
      throw new RangeError(controlCharacterFault);
    return this.#assembly.publisher.publish(init);
  }

  /**
   * Subscribes the embedding program, without a client and without access checks. Unread messages
   * wait in memory. When their queue is full, `queueFullPolicy` applies.
   *
   * @throws RangeError for an invalid filter or option, and for `$share/`, `$stream/` and `$queue/`
   * @throws Error after `close`
   * @example
   * for await (const message of broker.subscribe('house/+/lamp')) console.log(message.text());
   */
  subscribe(
    filter: string | readonly string[],
    options: SubscribeOptions = {},
    ...none: []
  ): BrokerSubscription {
    if (none.length > 0)
      throw new TypeError('subscribe takes no callback; write broker.subscribe(filter).each(…)');
    if (this.#assembly.lifecycle.phase === 'closing') throw new Error('the broker is closed');
    return new SubscriptionHandle(new LocalSubscription(this.#context, filter, options));
  }

  /**
   * Changes limits while the broker runs. Nothing that already exceeds a new limit is removed. Limits
   * that CONNACK announces apply only to new connections.
   *
   * @throws RangeError if a name is unknown or in `fixedLimits`, or a value is out of range
   */
  setLimits(limits: Partial<Limits>): void {
    const changed = resolveLimits({ ...this.limits, ...limits });
    const fixed = fixedLimits.find(name => changed[name] !== this.limits[name]);
    if (fixed !== undefined) throw new RangeError(`limits.${fixed}: holds until the broker ends`);
    Object.assign(this.limits, changed);
    chooseBounds(this.#context.chosenBounds, limits);
    this.tenants.applyLimits();
    this.#clients.limitConnected();
  }

  /**
   * The rules of the last {@link setClientLimits}.
   * @internal
   */
  get clientLimits(): readonly ClientLimitRule[] {
    return this.#context.clientLimits.rules;
  }

  /**
   * Replaces the limits of single clients, users, groups and tenants, with immediate effect. Call it before
   * {@link start}, which may already publish to stored sessions. A client's groups are the array `identity.groups`.
   * @throws RangeError for an invalid rule; nothing changes then
   */
  setClientLimits(rules: readonly ClientLimitRule[]): void {
    if (rules.length === 0 && this.clientLimits.length === 0) return;
    this.#context.clientLimits.replace(rules);
    this.tenants.applyLimits();
    this.#clients.limitConnected();
    this.#clients.limitOffline();
  }

  /**
   * The schemas of the last {@link setSchemas}.
   * @internal
   */
  get schemas(): readonly PayloadSchema[] {
    return this.#context.schemas.all;
  }

  /**
   * Replaces the checks of payloads. The first schema that matches a topic applies to its new
   * messages. A client's refused message is published below `$rejected/`.
   * @throws RangeError for an invalid schema; nothing changes then
   */
  setSchemas(schemas: readonly PayloadSchema[]): void {
    const isFirst = this.schemas.length === 0;
    if (isFirst && schemas.length === 0) return;
    this.#context.schemas.replace(schemas);
    // A cached permission may be for a topic below `$rejected/`.
    if (isFirst)
      for (const connection of this.#assembly.connections.all) connection.allowedRoute = null;
  }

  /**
   * Why a schema would refuse this message; null if none would.
   * @internal
   */
  schemaRefusal(topic: string, payload: Uint8Array, retain = false): string | null {
    return this.#context.schemas.predict(topic, payload, retain)?.text ?? null;
  }

  /**
   * Whether a feature that is in use, such as presence, keeps clients from publishing to `topic`.
   * @internal
   */
  isClosedTopic(topic: string): boolean {
    return this.#context.router.isClosed(topic);
  }

  /**
   * Keeps the clients' last messages in up to `bytesMax` bytes from now on; 0 keeps none.
   * @internal
   */
  keepLastMessages(bytesMax: number): void {
    const context = this.#context;
    context.sampler = bytesMax > 0 ? new BurstSampler(context.lastMessages, context.clock) : null;
    context.lastMessages.bytesMax = bytesMax;
    context.memory.sample();
  }

  /**
   * The messages that {@link keepLastMessages} has kept.
   * @internal
   */
  get lastMessages(): LastMessages {
    return this.#context.lastMessages;
  }

  /** Recent refusals, forced disconnects and dropped messages, with their causes. */
  get refusals(): RefusalLog {
    return this.#context.refusals;
  }

  /**
   * Measures the connected clients for one second, and returns the busiest.
   * @internal
   */
  traffic(query: TrafficQuery): Promise<ClientTraffic[]> {
    return measureTraffic(this.#assembly.connections.all, this.#context.clock, query);
  }

  /**
   * Disconnects a client. Its will and session expiry apply as usual.
   *
   * @returns false if the client is not connected
   * @throws TypeError for a reason code that DISCONNECT cannot carry, or a Server Reference with a
   *   code other than 0x9C and 0x9D
   */
  disconnect(clientId: string, options: DisconnectOptions = {}): boolean {
    return this.#clients.disconnect(clientId, options);
  }

  /**
   * Changes a client's attributes by path, as in `{ 'preferred.language': 'zh', site: null }`. Null
   * removes a path and all paths below it. An object stands for the paths below its name, and a
   * number or a boolean is stored as its text. The client's permissions are checked again at once, as
   * by {@link reauthorize}. The change lasts until the session ends or another user takes it over.
   *
   * @returns the new attributes, once they are stored; undefined if there is no such session
   * @throws RangeError for an invalid path or above `limits.attributeBytesMax`; nothing changes
   *   then
   */
  setAttributes(clientId: string, changes: AttributeValues): Promise<Attributes | undefined> {
    if (this.mesh?.serves(clientId) === false) return Promise.resolve(undefined);
    return this.#clients.setAttributes(clientId, changes);
  }

  /**
   * Gives a connected client the identity and attributes of `renewed`. Call {@link reauthorize} next.
   * @internal
   */
  renewLogin(renewed: ClientInfo): void {
    this.#clients.renewLogin(renewed);
  }

  /**
   * Counts by reason code the connections that the broker refused or disconnected, or that broke
   * (0x80). A client's own DISCONNECT is not counted.
   * @internal
   */
  get endings(): ReadonlyMap<number, number> {
    return this.#assembly.connections.endings;
  }

  /** The memory budget (`limits.memoryBudgetBytes`), and what holds how much of it. */
  get memory(): MemoryReport {
    return this.#context.memory.report;
  }

  /**
   * Sets a part of the memory budget aside for the rest of the program, in place of the last part.
   * @internal
   */
  reserveMemory(bytes: number): void {
    if (!(bytes >= 0)) throw new RangeError(`reserveMemory: got ${bytes}, expected 0 or more`);
    this.#context.memory.reserve(bytes);
  }

  /**
   * Lets a store of users count against the memory budget, unless `limits.memoryBudgetBytes` is set.
   * @internal
   */
  get userMemory(): UserMemory {
    return this.#context.memory.userMemory;
  }

  /** The broker's load, measured against `limits.loopDelayMaxMs` and `limits.memoryBytesMax`. */
  get load(): Load {
    return this.#context.load.load;
  }

  /**
   * Bans a client identifier, user name, address or network, and disconnects matching clients with
   * 0x98. From then on they are refused with 0x8A before authentication (`connectsRefusedBanned`).
   * Their wills are discarded. With an engine, bans survive a restart.
   *
   * @param isStored false keeps the ban in memory only, like those of `BrokerOptions.bans`
   * @returns the number of disconnected clients, once the ban is stored
   * @throws RangeError if a field is out of range or `limits.bansMax` is reached
   * @throws EngineError if the ban cannot be stored; it then lasts until the broker stops
   * @example
   * await broker.ban({ kind: 'address', value: '198.51.100.0/24', seconds: 3600, reason: 'scanners' });
   */
  ban(request: BanRequest, isStored = true): Promise<number> {
    return this.#clients.ban(request, isStored);
  }

  /**
   * Like {@link ban} for many bans that are not stored. It checks each connection only once.
   * @throws RangeError at the first ban that is invalid or exceeds the limit; earlier ones apply
   * @internal
   */
  banAll(requests: readonly BanRequest[]): void {
    this.#clients.banAll(requests);
  }

  /**
   * Lifts a ban. A ban from `BrokerOptions.bans` returns at the next start.
   * @returns true once the removal is durable; false if there is no such ban
   * @throws EngineError
   */
  unban(kind: BanKind, value: string): Promise<boolean> {
    return this.#context.admission.bans.remove(kind, value);
  }

  /**
   * The ban that matches a client's identifier, user name or address, if there is one.
   * @internal
   */
  banOf(client: ClientInfo): Ban | undefined {
    return this.bans.find(ban => banMatcher(ban)(client));
  }

  /** The active bans, oldest first. */
  get bans(): readonly Ban[] {
    const { admission, clock } = this.#context;
    return admission.bans
      .list()
      .map(ban => ({ ...ban, expiresAtMs: ban.expiresAtMs && clock.toCalendar(ban.expiresAtMs) }));
  }

  /**
   * Asks the access hooks again about connected clients. Call it after the rules have changed. A
   * client that is no longer welcome, or loses a subscription or its will, is disconnected with
   * 0x87. The will of a client that is no longer welcome is discarded. Cached permissions to publish
   * are cleared. Offline clients are checked when they reconnect.
   * With `unavailablePolicy: 'close'`, only a client that is no longer welcome gets a DISCONNECT.
   *
   * @param isMeant selects the clients to check; default: all
   * @returns the number of disconnected clients, once all hooks have answered
   */
  reauthorize(isMeant?: (client: ClientInfo) => boolean): Promise<number> {
    return this.#clients.reauthorize(isMeant);
  }

  /**
   * Disconnects a client with 0x98 and deletes its session, including subscriptions and queued
   * messages. A pending will is published, and the client's presence record is removed.
   *
   * @returns false if there is no such session, or if it is moving to another home
   */
  endSession(clientId: string, options?: DisconnectOptions): boolean {
    return this.mesh?.serves(clientId) !== false && this.#clients.endSession(clientId, options);
  }

  /**
   * Ends the sessions that these users own, like {@link endSession}. Call it for removed users.
   * @internal
   */
  endSessionsOf(usernames: ReadonlySet<string>): void {
    for (const clientId of this.#clients.sessionsOf(usernames)) this.endSession(clientId);
  }

  /**
   * Discards the wills of the selected clients, also the delayed wills of clients that have left.
   * @internal
   */
  discardWills(isMeant: (client: ClientInfo) => boolean): void {
    this.#clients.discardWills(isMeant);
  }

  /**
   * Removes the presence records of a user's offline clients soon. Call it for a removed user.
   * @param isIn whether the user may have been a client behind a mount point
   * @internal
   */
  forgetPresenceOf(username: string, isIn: (mountPoint?: string) => boolean = () => true): void {
    this.#context.presence?.forgetUser(username, isIn);
  }

  /**
   * Stops the broker and its engine. It accepts no more messages, sends each client its messages
   * from memory, and then disconnects it with 0x8B. Clients get at most `limits.closeGraceMs`.
   * Resolves when all connections are closed and all data is stored. Close your listeners first.
   */
  close(options: CloseOptions = {}): Promise<void> {
    return this.#assembly.close(options);
  }
}
