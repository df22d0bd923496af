/**
 * A client shaped like that of MQTT.js 5: events and callbacks, for programs written for it. What
 * it does not know it refuses, rather than doing something else.
 */
import { type ConnackPacket, isValidTopicName, parseTopicFilter } from '@godwit/protocol/client';
import type { PublishResult } from '../call-options.ts';
import type { Client } from '../client.ts';
import type { MqttError } from '../errors.ts';
import type { InboundMessage } from '../middleware/middleware.ts';
import type { Attempt, Credentials } from '../options.ts';
import type { Subscription } from '../subscription.ts';
import type { Transport } from '../transport.ts';
import {
  closeOptions,
  type Filters,
  type IClientPublishOptions,
  type IClientSubscribeOptions,
  type IDisconnectOptions,
  isForced,
  type Payload,
  payloadOf,
  wishesOf,
} from './call-arguments.ts';
import type { ClientSubscribeCallback, DoneCallback, PacketCallback } from './callbacks.ts';
import { ConnectionStream } from './connection-stream.ts';
import { Emitter } from './emitter.ts';
import { MessageTurns } from './message-turns.ts';
import { clientOptions, defaults, type IClientOptions, serverUrls } from './options.ts';
import { type OutgoingMessage, OutgoingMessages } from './outgoing-messages.ts';
import type { IAckPacket, IConnackPacket, IPublishPacket, ISubscriptionGrant } from './packets.ts';
import { platform } from './platform.ts';
import { connackProperties, publishInit } from './properties.ts';
import { isPlainEnd, isUntold, told } from './reason-error.ts';
import { receivedPacket } from './received-packet.ts';
import { called } from './store.ts';
import { TopicAliases } from './topic-aliases.ts';

/** Called for each attempt; an 'error' of the stream ends it. */
type StreamBuilder = (client: MqttClient) => object;

export class MqttClient extends Emitter {
  connected: boolean;
  reconnecting: boolean;
  disconnecting: boolean;
  disconnected: boolean;
  /** User name and password are read from here before each attempt. */
  readonly options: IClientOptions;
  /** Of the present attempt, or connection: `destroy()` cuts it, and the next one follows. */
  stream: ConnectionStream;
  readonly #urls: readonly URL[];
  readonly #build: StreamBuilder | undefined;
  readonly #subscriptions: Map<string, Subscription>;
  readonly #wanted: Map<string, IClientSubscribeOptions>;
  /** Those that the program gave to its subscriptions; undefined when there may be others. */
  #identifiers: ReadonlySet<number | undefined> | undefined;
  readonly #turns: MessageTurns;
  readonly #aliases: TopicAliases;
  #outgoing: OutgoingMessages;
  #client: Client;
  /** An attempt, or a connection, is under way: its end is a 'close'. */
  #isOpen: boolean;
  /** What `transformWsUrl` made of the URL. */
  #target: URL | undefined;

  /**
   * @param target where to connect to, or what makes each connection: a Duplex of Node
   * @throws TypeError, RangeError for options that make no sense, or none here
   */
  constructor(target: readonly URL[] | StreamBuilder, options: IClientOptions) {
    super();
    const isBuilt = typeof target === 'function';
    const urls = isBuilt ? serverUrls({ ...options, protocol: 'mqtt' }) : target;
    const random = Array.from(crypto.getRandomValues(new Uint8Array(4)));
    const clientId = `mqttjs_${random.map(byte => byte.toString(16).padStart(2, '0')).join('')}`;
    const [{ protocol, hostname, port }] = urls;
    const place = { protocol: protocol.slice(0, -1), host: hostname, hostname, port };
    this.connected = false;
    this.reconnecting = false;
    this.disconnecting = false;
    this.disconnected = false;
    this.options = { ...defaults, clientId, ...options };
    if (!isBuilt) Object.assign(this.options, place);
    this.#urls = urls;
    this.#build = isBuilt ? target : undefined;
    this.#subscriptions = new Map();
    this.#wanted = new Map();
    this.#turns = new MessageTurns((message, done) => {
      const packet = this.#emitMessage(message);
      this.handleMessage(packet, done);
    });
    this.stream = new ConnectionStream();
    this.#aliases = new TopicAliases();
    this.#isOpen = false;
    this.#client = this.#open();
    this.#outgoing = this.#openOutgoing();
  }

  /** How many messages wait to be sent. */
  get queue(): { readonly length: number } {
    return { length: this.#client.stats.queued };
  }

  /** Messages of QoS 0 that had to wait for `handleMessage`, and that there was no room for. */
  get dropped(): number {
    return this.#turns.dropped;
  }

  /**
   * To be overridden by programs that want one message at a time: it is acknowledged, and the next
   * one comes, when `done` is called; with an error it is refused.
   */
  handleMessage(_packet: IPublishPacket, done: (error?: Error) => void): void {
    done();
  }

  /** @throws TypeError for a payload that is neither text nor bytes; null is an empty one */
  publish(topic: string, message: Payload, done?: PacketCallback): this;
  publish(
    topic: string,
    message: Payload,
    options?: IClientPublishOptions | null,
    done?: PacketCallback,
  ): this;
  publish(
    topic: string,
    message: Payload,
    options?: IClientPublishOptions | PacketCallback | null,
    done?: PacketCallback,
  ): this {
    const [given, then] = typeof options === 'function' ? [undefined, options] : [options, done];
    // a mistake of the program is not for a callback that it may not have
    const published = this.#publish(topic, payloadOf(message), given);
    return this.#tell<IAckPacket | undefined>(published, then);
  }

  publishAsync(
    topic: string,
    message: Payload,
    options?: IClientPublishOptions | null,
  ): Promise<IAckPacket | undefined> {
    return this.#asTold(this.#publish(topic, message, options));
  }

  async #publish(
    topic: string,
    message: Payload,
    options?: IClientPublishOptions | null,
  ): Promise<IAckPacket | undefined> {
    const { qos = 0, retain = false, properties } = options ?? {};
    const payload = payloadOf(message);
    this.#requireOpen();
    const name = this.#aliases.topicOf(topic, properties?.topicAlias);
    if (!isValidTopicName(name)) throw new Error(`Invalid topic: ${topic}`);
    const plain = { cmd: 'publish', topic: name, payload, qos, retain, dup: false } as const;
    const packet = properties ? { ...plain, properties } : plain;
    if (qos === 0) {
      await this.#send(packet);
      return undefined;
    }
    const published = this.#outgoing.publish(packet);
    const messageId = this.#outgoing.lastId;
    const { reasonCode } = await published;
    return { ...packet, messageId, reasonCode };
  }

  /** The number of the message of QoS 1 or 2 that was published last; 0 before the first. */
  getLastMessageId(): number {
    return this.#outgoing.lastId;
  }

  /** Gives up a message of QoS 1 or 2; its callback gets an error. */
  removeOutgoingMessage(messageId: number): this {
    this.#outgoing.remove(messageId);
    return this;
  }

  subscribe(filters: Filters, done?: ClientSubscribeCallback): this;
  subscribe(
    filters: Filters,
    options?: IClientSubscribeOptions | null,
    done?: ClientSubscribeCallback,
  ): this;
  subscribe(
    filters: Filters,
    options?: IClientSubscribeOptions | ClientSubscribeCallback | null,
    done?: ClientSubscribeCallback,
  ): this {
    const [given, then] = typeof options === 'function' ? [undefined, options] : [options, done];
    const whenDone =
      then && ((error?: Error, granted?: ISubscriptionGrant[]) => then(error ?? null, granted));
    return this.#tell(this.#subscribeAll(filters, given), whenDone);
  }

  /** Filters that there are already, with the same QoS or a higher one, are not asked for again. */
  subscribeAsync(
    filters: Filters,
    options?: IClientSubscribeOptions | null,
  ): Promise<ISubscriptionGrant[]> {
    return this.#asTold(this.#subscribeAll(filters, options));
  }

  async #subscribeAll(
    filters: Filters,
    options?: IClientSubscribeOptions | null,
  ): Promise<ISubscriptionGrant[]> {
    this.#requireOpen();
    const wishes = wishesOf(filters, options ?? {});
    for (const [filter] of wishes) {
      if (parseTopicFilter(filter) === null) throw new Error(`Invalid topic ${filter}`);
    }
    const isRenewed = this.options.resubscribe === false || isForced(filters);
    const missing = wishes.filter(([filter, { qos = 0 }]) => {
      const there = this.#wanted.get(filter);
      return isRenewed || there === undefined || (there.qos ?? 0) < qos;
    });
    return Promise.all(missing.map(([filter, wish]) => this.#subscribe(filter, wish)));
  }

  unsubscribe(filters: string | readonly string[], done?: DoneCallback): this;
  unsubscribe(filters: string | readonly string[], options?: object, done?: DoneCallback): this;
  unsubscribe(
    filters: string | readonly string[],
    options?: object | DoneCallback,
    done?: DoneCallback,
  ): this {
    const then = typeof options === 'function' ? (options as DoneCallback) : done;
    return this.#tell(this.#unsubscribe(filters), then);
  }

  unsubscribeAsync(filters: string | readonly string[]): Promise<void> {
    return this.#asTold(this.#unsubscribe(filters));
  }

  async #unsubscribe(filters: string | readonly string[]): Promise<void> {
    this.#requireOpen();
    const list = typeof filters === 'string' ? [filters] : filters;
    await Promise.all(
      list.map(async filter => {
        const subscription = this.#subscriptions.get(filter);
        this.#subscriptions.delete(filter);
        this.#forget(filter);
        if (subscription === undefined) await this.#client.unsubscribe(filter);
        else await subscription.unsubscribe();
      }),
    );
  }

  /** `force` does not wait for acknowledgements of what was published. */
  end(done?: DoneCallback): this;
  end(force?: boolean, done?: DoneCallback): this;
  end(options?: IDisconnectOptions, done?: DoneCallback): this;
  end(force?: boolean, options?: IDisconnectOptions, done?: DoneCallback): this;
  end(...given: (boolean | IDisconnectOptions | DoneCallback | undefined)[]): this {
    const force = given.includes(true);
    const options = given.find(value => value && typeof value === 'object');
    const done = given.find(value => typeof value === 'function');
    return this.#tell(this.endAsync(force, options as IDisconnectOptions | undefined), done);
  }

  async endAsync(
    force: boolean | IDisconnectOptions = false,
    options: IDisconnectOptions = typeof force === 'object' ? force : {},
  ): Promise<void> {
    this.disconnecting = true;
    // without a connection nothing could be acknowledged
    const drain = force !== true && this.connected;
    await this.#client.close({ drain, ...(this.#isVersion5 && closeOptions(options)) });
    if (this.disconnected) return;
    this.disconnected = true;
    await this.#outgoing.settled();
    const { incomingStore, outgoingStore } = this.options;
    for (const store of [incomingStore, outgoingStore]) {
      if (store) await called(done => store.close(done));
    }
    this.emit('end');
  }

  /**
   * Begins again after `end`, with the subscriptions there were; before, it does so by itself.
   * @param stores instead of those of the options, which `end` has closed
   */
  reconnect(stores?: Pick<IClientOptions, 'incomingStore' | 'outgoingStore'>): this {
    if (this.#client.state !== 'closed') return this;
    this.disconnecting = false;
    this.disconnected = false;
    this.#subscriptions.clear();
    this.emit('reconnect');
    this.#client = this.#open();
    this.options.incomingStore = stores?.incomingStore;
    this.options.outgoingStore = stores?.outgoingStore;
    this.#outgoing = this.#openOutgoing();
    const wanted = [...this.#wanted];
    for (const [filter] of wanted) this.#forget(filter);
    if (this.options.resubscribe === false) return this;
    for (const [filter, options] of wanted) this.subscribe(filter, options);
    return this;
  }

  get #isVersion5(): boolean {
    return this.options.protocolVersion === 5;
  }

  #requireOpen(): void {
    if (this.disconnecting) throw new Error('client disconnecting');
  }

  #open(): Client {
    const { reconnectOnConnackError = false, clientId = '' } = this.options;
    const options = clientOptions(this.options, clientId);
    // what MQTT.js tries again: all but a refused CONNECT; and two of one id must not fight
    const mayRetry = ({ code, reasonCode }: MqttError): boolean =>
      code === 'connect-refused' ? reconnectOnConnackError : reasonCode !== 0x8e;
    // programs change it on the way
    const periodMs = (): number => this.options.reconnectPeriod ?? defaults.reconnectPeriod;
    const build = this.#build;
    const transport: Transport = build
      ? (_, { signal }) => platform.adopt(build(this), signal)
      : platform.transport(this.#urls, options);
    const client = platform.createClient(this.#urls, {
      ...options,
      reconnect: { retry: error => mayRetry(error) && periodMs() > 0 && periodMs() },
      credentials: attempt => this.#onAttempt(attempt),
      use: [{ receive: message => this.#onMessage(message) }],
      transport: (url, { signal }) => this.stream.open(transport, this.#target ?? url, signal),
    });
    client.on('up', ({ connack }) => this.#onUp(connack));
    client.on('down', error => this.#onDown(error));
    return client;
  }

  #openOutgoing(): OutgoingMessages {
    const { outgoingStore } = this.options;
    return new OutgoingMessages((message, signal) => this.#send(message, signal), outgoingStore);
  }

  #send(message: OutgoingMessage, signal?: AbortSignal): Promise<PublishResult> {
    const { topic, payload, qos, retain, properties } = message;
    const init = { qos, retain, signal, ...(this.#isVersion5 && publishInit(properties)) };
    return this.#client.publish(topic, payload, init);
  }

  #onAttempt({ url }: Attempt): Credentials {
    this.#isOpen = true;
    if (this.stream.closed) this.stream = new ConnectionStream();
    if (this.reconnecting) this.emit('reconnect');
    const { transformWsUrl } = this.options;
    if (transformWsUrl && /^wss?:$/.test(url.protocol)) {
      this.#target = new URL(transformWsUrl(url.href, this.options, this));
    }
    const { username, password } = this.options;
    return { username, password };
  }

  #onUp({ sessionPresent, reasonCode, properties }: ConnackPacket): void {
    this.connected = true;
    this.reconnecting = false;
    if (this.options.resubscribe === false && !sessionPresent) {
      for (const [filter, subscription] of this.#subscriptions) {
        this.#subscriptions.delete(filter);
        this.#forget(filter);
        subscription.unsubscribe().catch(() => {});
      }
    }
    const said = properties && connackProperties(properties);
    const answer = { sessionPresent, reasonCode, returnCode: 0, properties: said };
    this.emit('connect', { cmd: 'connack', ...answer } satisfies IConnackPacket);
  }

  #onDown(error: MqttError | undefined): void {
    this.connected = false;
    if (error?.code === 'server-disconnected') {
      const { reasonCode, reasonString, serverReference } = error;
      const properties = { reasonString, serverReference };
      this.emit('disconnect', { cmd: 'disconnect', reasonCode, properties });
    }
    const isTold = error && (!isPlainEnd(error) || error.reasonCode === 0x8e);
    if (isTold) this.#emitError(error);
    this.stream.finish(error?.cause instanceof Error ? this.#told(error) : undefined);
    // a listener may have ended it
    if (this.#client.state === 'closed') this.reconnecting = false;
    else if (!this.reconnecting) {
      this.emit('offline');
      this.reconnecting = true;
    }
    const wasOpen = this.#isOpen;
    // a listener may end the client
    this.#isOpen = false;
    if (wasOpen) this.emit('close');
  }

  #onMessage(message: InboundMessage): void {
    if (this.handleMessage !== MqttClient.prototype.handleMessage) {
      this.#turns.push(message);
      return;
    }
    try {
      this.#emitMessage(message);
    } finally {
      message.finish(0);
    }
  }

  /** Each message once, however many filters match it. */
  #emitMessage(message: InboundMessage): IPublishPacket {
    this.#identifiers ??= new Set(
      Array.from(this.#wanted.values(), wish => wish.properties?.subscriptionIdentifier),
    );
    const packet = receivedPacket(message, this.#identifiers);
    this.emit('message', packet.topic, packet.payload, packet);
    return packet;
  }

  async #subscribe(filter: string, wish: IClientSubscribeOptions): Promise<ISubscriptionGrant> {
    const { qos = 0, nl, rap, rh, properties = {} } = wish;
    const { subscriptionIdentifier, ...others } = properties;
    this.#wanted.set(filter, wish);
    this.#identifiers = undefined;
    try {
      const subscription = await this.#client.subscribe(filter, {
        qos,
        ...(this.#isVersion5 && {
          noLocal: nl,
          retainAsPublished: rap,
          retainHandling: rh,
          userProperties: publishInit(others).userProperties,
          subscriptionIdentifier,
        }),
      });
      if (this.#wanted.has(filter)) {
        const before = this.#subscriptions.get(filter);
        this.#subscriptions.set(filter, subscription);
        // the new one holds the filter, so that the server is told nothing
        await before?.unsubscribe();
      } else await subscription.unsubscribe(); // `unsubscribe` was called meanwhile
      return { topic: filter, qos: subscription.granted.get(filter) ?? qos };
    } catch (error) {
      if (this.#wanted.get(filter) === wish) this.#forget(filter);
      throw error;
    }
  }
  /** Of a call or an event that has no one else to tell; nobody has to listen. */
  #emitError(error: Error): void {
    // one that nobody listens to would end the program
    if (this.listenerCount('error') > 0) this.emit('error', this.#told(error));
  }

  #asTold<T>(promise: Promise<T>): Promise<T> {
    return promise.catch(error => {
      throw this.#told(error);
    });
  }

  #told(error: Error): Error {
    return told(error, this.options.protocolVersion ?? defaults.protocolVersion);
  }

  #forget(filter: string): void {
    this.#wanted.delete(filter);
    this.#identifiers = undefined;
  }

  #tell<T>(promise: Promise<T>, done?: (error?: Error, value?: T) => void): this {
    promise.then(
      value => queueMicrotask(() => done?.(undefined, value)),
      error => {
        if (done === undefined && !isUntold(error)) this.#emitError(error);
        else queueMicrotask(() => done?.(this.#told(error)));
      },
    );
    return this;
  }
}
