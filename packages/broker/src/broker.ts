/**
 * The broker as its owner sees it: takes byte streams, speaks MQTT on them, and lets the owner
 * publish. Opens no socket, file or timer of its own: all of that is handed in.
 */
import type { ByteStream } from '@godwit/transport';
import { type Ban, type BanKind, type BanRequest, banMatcher } from './admission/bans.ts';
import { Entrance, type EntranceOptions } from './admission/entrance.ts';
import type { AttributeChanges, Attributes } from './attributes/attributes.ts';
import { ClientControl } from './control/client-control.ts';
import { packetHandlers } from './handlers/packet-handlers.ts';
import { checkHooks } from './hooks/check-hooks.ts';
import type { ClientInfo } from './hooks/hook-types.ts';
import type { AccessHooks } from './hooks/hooks.ts';
import { Inspector } from './inspect/inspector.ts';
import { ConnectionTable } from './lifecycle/connection-table.ts';
import { Lifecycle } from './lifecycle/lifecycle.ts';
import type { Load } from './load/load-monitor.ts';
import type { MessageInit } from './message/encode-message.ts';
import type { Latencies } from './metrics/latencies.ts';
import type { MessageCounts } from './metrics/message-counts.ts';
import type { Metrics } from './metrics/metrics.ts';
import { type BrokerParts, newContext } from './new-context.ts';
import type {
  AcceptOptions,
  BrokerOptions,
  CloseOptions,
  DisconnectOptions,
  PublishOptions,
} from './options/broker-options.ts';
import { checkListenerOptions, checkOptions } from './options/check-options.ts';
import { publishArguments } from './options/publish-arguments.ts';
import { LocalPublisher } from './publishing/local-publisher.ts';
import { type PublishedDurably, publishDurably } from './publishing/publish-durably.ts';
import type { Reader, Readers } from './reader/reader.ts';
import { ReaderTable } from './reader/reader-table.ts';
import { type AckLevel, checkAckLevel, checkQuorum } from './settings/ack-level.ts';
import type { Features } from './settings/features.ts';
import { fixedLimits, type Limits, resolveLimits } from './settings/limits.ts';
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
  /** What clients have published, and what they were sent, by version and QoS. */
  readonly messageCounts: Readonly<Record<'received' | 'sent', MessageCounts>>;
  readonly latencies: Latencies;
  readonly limits: Readonly<Limits>;
  readonly features: Readonly<Features>;
  /** What is going on inside. */
  readonly inspector: Inspector;
  /** Shows what goes over connections. */
  readonly tracer: Tracer;
  readonly #context: BrokerParts;
  readonly #readers: ReaderTable;
  readonly #publisher: LocalPublisher;
  readonly #connections: ConnectionTable;
  readonly #clients: ClientControl;
  readonly #lifecycle: Lifecycle;
  /** Of connections that come by none of their own, by what acknowledgements promise. */
  readonly #entrances: Map<AckLevel, Entrance> = new Map();
  readonly #ack: AckLevel;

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
    this.#readers = new ReaderTable(context, options.readers ?? {});
    for (const ban of options.bans ?? []) context.admission.bans.add(ban);
    this.#publisher = new LocalPublisher(context);
    const handlers = packetHandlers(context, will => this.#publisher.publishWill(will));
    this.#connections = new ConnectionTable(context, handlers, engine);
    this.#clients = new ClientControl(context, this.#connections.all);
    this.#lifecycle = new Lifecycle(context, this.#connections, this.#readers);
    this.tracer = this.#connections.tracer;
    this.inspector = new Inspector({
      context,
      connections: this.#connections.all,
      phase: () => this.#lifecycle.phase,
      storage: () => context.durability?.health,
    });
    engine?.onHealth((health, error) => {
      if (health === 'failed') this.#lifecycle.fail(() => options.onFailure?.(error!));
    });
  }

  /**
   * Takes over what the engine holds; before that nobody is let in. Not needed without an engine.
   * Rejects with `EngineError`.
   */
  start(): Promise<void> {
    return this.#lifecycle.start(will => this.#publisher.publishWill(will));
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
    return publishDurably(this.#context, this.#lifecycle.phase === 'running' ? messages : []);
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

  #accept(stream: ByteStream, entrance: Entrance): void {
    if (this.#lifecycle.phase === 'running') this.#connections.accept(stream, entrance);
    else this.#connections.refuse(stream);
  }

  #newEntrance(options: EntranceOptions): Entrance {
    const { clock, limits, hooks, durability } = this.#context;
    // The handlers await every answer, whatever its declared type.
    const access = hooks as AccessHooks;
    checkQuorum(options.ack, durability?.engine.durability);
    return new Entrance(options, { ack: this.#ack, access, burstMs: limits.rateBurstMs }, clock);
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
    return this.#publisher.publish(init);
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
    return this.#clients.disconnect(clientId, options);
  }

  /**
   * Changes what is known of a client, by path, as `{ 'preferred.language': 'zh', site: null }`; null
   * removes a path and what is below it, all others stay. In force at once: the client is judged
   * anew, as by {@link reauthorize}. It lasts as long as the session, unless another user comes with it.
   *
   * @returns the attributes as they are now, once they are stored; undefined without such a session
   * @throws RangeError for what is no path, and beyond `limits.attributeBytesMax`; then all stay
   */
  setAttributes(clientId: string, changes: AttributeChanges): Promise<Attributes | undefined> {
    return this.#clients.setAttributes(clientId, changes);
  }

  /**
   * How many connections ended, by reason code, but for those that their clients ended: refused with
   * CONNACK, sent away with DISCONNECT, or broken (0x80).
   */
  get endings(): ReadonlyMap<number, number> {
    return this.#connections.endings;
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
  ban(request: BanRequest, isStored = true): Promise<number> {
    return this.#clients.ban(request, isStored);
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
    return this.bans.find(ban => banMatcher(ban)(client));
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
    return this.#clients.reauthorize(isMeant);
  }

  /**
   * Ends a session for good, after the connection (0x98) if there is one: its subscriptions and
   * what waits for the client are gone, its will is published if that was still to come.
   *
   * @returns false when there is no session of this client identifier
   */
  endSession(clientId: string): boolean {
    return this.#clients.endSession(clientId);
  }

  /**
   * Takes no more messages from clients, tells each goodbye (0x8B) once it has been sent what waits for
   * it in memory, and stops, the engine too. Resolves when all connections are gone, at the latest after
   * `limits.closeGraceMs`, and everything is stored. Listeners are their
   * owner's to close, before this.
   */
  close(options: CloseOptions = {}): Promise<void> {
    return this.#lifecycle.close(options);
  }
}
