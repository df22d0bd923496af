/**
 * A client with the events and callbacks of MQTT.js 5. It throws for an MQTT.js option that it
 * cannot honor, instead of behaving differently.
 */
import type { ClientPacket, PublishPacket, ServerPacket } from '@godwit/protocol/client';
import { type ConnackPacket, isValidTopicName } from '@godwit/protocol/client';
import * as packetType from '@godwit/protocol/packet-types';
import { systemRandom } from '@godwit/runtime';
import { uncaught } from '../call.ts';
import type { CloseOptions, PublishResult } from '../call-options.ts';
import type { Client } from '../client.ts';
import { disconnectPacket } from '../connect-packet.ts';
import type { MqttError } from '../errors.ts';
import type { InboundMessage } from '../middleware/middleware.ts';
import type { ClientOptions } from '../options.ts';
import type { Transport } from '../transport.ts';
import { webSocketTransport } from '../web-socket-transport.ts';
import {
  closeOptions,
  type Filters,
  type IClientPublishOptions,
  type IClientSubscribeOptions,
  type IClientUnsubscribeProperties,
  type IDisconnectOptions,
  type Payload,
  payloadOf,
} from './call-arguments.ts';
import type {
  ClientSubscribeCallback,
  DoneCallback,
  GenericCallback,
  MqttClientEventCallbacks,
  PacketCallback,
} from './callbacks.ts';
import { ConnectionStream } from './connection-stream.ts';
import { Connector } from './connector.ts';
import { customWebSocket } from './custom-web-socket.ts';
import { Emitter } from './emitter.ts';
import { handleMessage } from './handle-message.ts';
import { MessageTurns } from './message-turns.ts';
import {
  type ConnectOptions,
  clientOptions,
  defaults,
  givenOptions,
  type IClientReconnectOptions,
} from './options.ts';
import { type OutgoingMessage, OutgoingMessages } from './outgoing-messages.ts';
import { packetShape, publishShape } from './packet-shapes.ts';
import type {
  IAckPacket,
  IAuthPacket,
  IConnackPacket,
  IPublishPacket,
  ISubscriptionGrant,
  Packet,
} from './packets.ts';
import { platform } from './platform.ts';
import { publishInit } from './properties.ts';
import {
  ErrorWithReasonCode,
  isForCallbackOnly,
  isPlainEnd,
  toMqttJsError,
} from './reason-error.ts';
import { addressOptions, serverUrls } from './server-urls.ts';
import { called } from './store.ts';
import { SubscribedFilters, type SubscribeResult } from './subscribed-filters.ts';
import { TopicAliases } from './topic-aliases.ts';

/** Makes the Node stream for one attempt. An 'error' on the stream ends the attempt. */
export type StreamBuilder = (client: MqttClient) => object;

type Topics = string | readonly string[];

/** The options of `connect`. */
export interface IClientOptions extends ConnectOptions {
  /** Returns the WebSocket URL for each attempt. It may also change `client.options`. */
  transformWsUrl?: (url: string, options: IClientOptions, client: MqttClient) => string;
  /** Makes the WebSocket for each attempt: a standard one, or one from the package `ws`. */
  createWebsocket?: (url: string, protocols: string[], options: IClientOptions) => object;
}

export class MqttClient extends Emitter<MqttClientEventCallbacks> {
  connected = false;
  reconnecting = false;
  disconnecting = false;
  disconnected = false;
  /** The options. Changes apply from the next attempt on. */
  readonly options: IClientOptions;
  /** The current attempt or connection. `destroy()` cuts it, and the client reconnects. */
  stream: ConnectionStream = new ConnectionStream();
  /** The CONNACK properties of the current connection, or of the latest refusal. */
  serverProperties: IConnackPacket['properties'];
  readonly #target: readonly URL[] | StreamBuilder;
  readonly #filters: SubscribedFilters;
  readonly #turns: MessageTurns;
  readonly #aliases: TopicAliases = new TopicAliases();
  #connector: Connector;
  #outgoing: OutgoingMessages;
  /** The URL of the current attempt. */
  #url: URL;
  #attempts = 0;
  /** Whether an attempt or connection is open, so that a 'close' event is due. */
  #isOpen = false;
  /** Whether the events of a lost connection are being emitted. */
  #isGoingDown = false;
  /** Set by `end()`; settles after the 'end' event. */
  #ended: Promise<void> | undefined;
  /** Counts calls of `end()`. Each cancels a `reconnect()` that has been postponed. */
  #endCalls = 0;

  /**
   * @param target the servers, or a function that makes a Node stream for each attempt
   * @throws TypeError, RangeError for invalid or unsupported options
   */
  constructor(target: readonly URL[] | StreamBuilder, options: IClientOptions) {
    super();
    this.options = { ...defaults, clientId: MqttClient.defaultId(), ...givenOptions(options) };
    this.#target = target;
    if (typeof target === 'function') this.#url = new URL('mqtt://stream');
    else {
      this.#url = target[0];
      // An unusable URL throws here, not in the first attempt.
      platform.transport(target, clientOptions(this.options, ''));
      this.options.defaultProtocol ??= options.protocol ?? 'mqtt';
      Object.assign(this.options, addressOptions(this.#url));
    }
    this.#filters = new SubscribedFilters(this.options, packet =>
      this.#connector.requests.ask(packet, {}),
    );
    this.#turns = new MessageTurns(
      (message, done) => handleMessage(this, shapeOf(message), done),
      isFull => this.#connector.session.setBacklog(this, isFull),
    );
    this.#connector = this.#newConnector();
    this.#outgoing = this.#openOutgoing();
    if (!options.manualConnect) this.#connector.connect();
  }

  /** A random client id. */
  static defaultId(): string {
    return `mqttjs_${systemRandom.uint32().toString(16).padStart(8, '0')}`;
  }

  /** The keep alive in use, in seconds. */
  get keepalive(): number {
    return (this.connected && this.serverProperties?.serverKeepAlive) || this.options.keepalive!;
  }

  /** How many messages wait to be sent. */
  get queue(): { readonly length: number } {
    return { length: this.#client.stats.queued };
  }

  /**
   * QoS 0 messages dropped because the `handleMessage` backlog was full and reading could not
   * pause.
   */
  get dropped(): number {
    return this.#turns.dropped;
  }

  /**
   * Override it to handle one message at a time. `done()` acknowledges the message and starts the
   * next. `done(error)` leaves it unacknowledged, so the server resends it when the session
   * resumes.
   */
  handleMessage(_packet: IPublishPacket, done: (error?: Error) => void): void {
    done();
  }

  /** Override it to answer the server's challenges during enhanced authentication. */
  handleAuth(_packet: IAuthPacket, done: GenericCallback<IAuthPacket>): void {
    done();
  }

  /** A null payload is sent as empty. @throws TypeError if the payload is not a string or bytes */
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
    // A wrong payload type throws, because there may be no callback to report it to.
    const published = this.#publish(topic, payloadOf(message), given);
    return this.#callBack<IAckPacket | undefined>(published, then);
  }

  publishAsync(
    topic: string,
    message: Payload,
    options?: IClientPublishOptions | null,
  ): Promise<IAckPacket | undefined> {
    return this.#publish(topic, message, options, true);
  }

  /** @param convertsErrors does the job of `#withMqttJsErrors`, without a second promise */
  async #publish(
    topic: string,
    message: Payload,
    options?: IClientPublishOptions | null,
    convertsErrors: boolean = false,
  ): Promise<IAckPacket | undefined> {
    const { qos = 0, retain = false, properties, cbStorePut } = options ?? {};
    const payload = payloadOf(message);
    this.#requireOpen();
    const name = this.#aliases.topicOf(topic, properties?.topicAlias);
    if (!isValidTopicName(name)) throw new Error(`Invalid topic: ${topic}`);
    const plain = { cmd: 'publish', topic: name, payload, qos, retain, dup: false } as const;
    const packet = properties ? { ...plain, properties } : plain;
    try {
      const published = this.#outgoing.publish(packet, cbStorePut);
      const messageId = this.#outgoing.lastId;
      const { reasonCode } = await published;
      if (qos === 0) return undefined;
      if (this.disconnecting && this.#outgoing.isLast(messageId)) this.emit('outgoingEmpty');
      return { ...packet, messageId, reasonCode };
    } catch (error) {
      throw convertsErrors ? this.#mqttJsError(error as Error) : error;
    }
  }

  /** The id of the latest QoS 1 or 2 message; 0 before the first. */
  getLastMessageId(): number {
    return this.#outgoing.lastId;
  }

  /** Cancels a QoS 1 or 2 message. Its callback gets an error. */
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
    return this.#callBack(
      this.#subscribe(filters, given),
      then &&
        ((error, result) => then(error ?? result?.error ?? null, result?.granted, result?.packet)),
    );
  }

  /** Subscribes, skipping filters that already have the same or a higher QoS. */
  async subscribeAsync(
    filters: Filters,
    options?: IClientSubscribeOptions | null,
  ): Promise<ISubscriptionGrant[]> {
    const { error, granted } = await this.#withMqttJsErrors(this.#subscribe(filters, options));
    if (error) throw error;
    return granted;
  }

  async #subscribe(
    filters: Filters,
    options?: IClientSubscribeOptions | null,
  ): Promise<SubscribeResult> {
    this.#requireOpen();
    return this.#filters.subscribe(filters, options ?? {});
  }

  unsubscribe(filters: Topics, done?: GenericCallback<Packet>): this;
  unsubscribe(filters: Topics, options?: object, done?: GenericCallback<Packet>): this;
  unsubscribe(filters: Topics, options?: object, done?: GenericCallback<Packet>): this {
    const then = typeof options === 'function' ? (options as GenericCallback<Packet>) : done;
    return this.#callBack<Packet | undefined>(this.#unsubscribe(filters, options), then);
  }

  /** Resolves with the UNSUBACK packet. */
  // biome-ignore lint/suspicious/noExplicitAny: programs use the result as a packet or as void
  unsubscribeAsync(filters: Topics, options?: IClientUnsubscribeProperties): Promise<any> {
    return this.#withMqttJsErrors(this.#unsubscribe(filters, options));
  }

  async #unsubscribe(filters: Topics, options?: object): Promise<Packet | undefined> {
    this.#requireOpen();
    return this.#filters.unsubscribe([filters].flat(), options ?? {});
  }

  /**
   * Waits for acknowledgements while the connection lasts, then disconnects. `force` cuts the
   * connection at once, even during an earlier `end`, and the server publishes the will.
   */
  end(done?: DoneCallback): this;
  end(force?: boolean, done?: DoneCallback): this;
  end(options?: IDisconnectOptions, done?: DoneCallback): this;
  end(force?: boolean, options?: IDisconnectOptions, done?: DoneCallback): this;
  end(...given: (boolean | IDisconnectOptions | DoneCallback | undefined)[]): this {
    const force = given.includes(true);
    const options = given.find(value => value && typeof value === 'object');
    const done = given.find(value => typeof value === 'function');
    return this.#callBack(this.endAsync(force, options as IDisconnectOptions | undefined), done);
  }

  async endAsync(
    force: boolean | IDisconnectOptions = false,
    options: IDisconnectOptions = typeof force === 'object' ? force : {},
  ): Promise<void> {
    const closing = this.#isVersion5 ? closeOptions(options ?? {}) : {};
    // Invalid options throw before anything changes.
    disconnectPacket(this.#connector.session.connect, closing);
    this.disconnecting = true;
    this.#connector.isEnding = true;
    this.#endCalls += 1;
    const isFirst = !this.#ended;
    this.#ended ??= this.#closeStores();
    const ended = this.#ended;
    if (force === true) void this.#connector.destroy();
    else if (isFirst) void this.#drain(closing);
    await ended;
  }

  /** Closes once the current connection or attempt has delivered everything, or is lost. */
  async #drain(options: CloseOptions): Promise<void> {
    const client = this.#client;
    const { handedOver } = this.#outgoing;
    if (this.#isOpen && handedOver) await handedOver;
    const { pending } = this.#filters;
    if (this.connected && pending.size > 0) await Promise.allSettled(pending);
    const { queued, inFlight } = client.stats;
    await client.close({
      ...options,
      drain: this.connected || (this.#isOpen && queued + inFlight > 0),
    });
  }

  async #closeStores(): Promise<void> {
    await this.#client.closed;
    await this.#outgoing.settled();
    const stores = [this.options.incomingStore, this.options.outgoingStore];
    const results = await Promise.allSettled(
      stores.map(async store => store && called(done => store.close(done))),
    );
    this.disconnected = true;
    this.emit('end');
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  /** Connects now: for the first time with `manualConnect`, or again after `end`. */
  connect(): this {
    if (this.#postpone(() => this.connect())) return this;
    if (this.#client.state === 'closed') {
      this.#connector = this.#newConnector();
      this.#outgoing = this.#openOutgoing();
      this.disconnecting = false;
      this.disconnected = false;
      this.#ended = undefined;
    }
    this.#connector.connect();
    return this;
  }

  /**
   * Makes a new connection now, with the current options and subscriptions.
   * @param stores after `end`: the stores that replace those that it has closed
   */
  reconnect(stores?: IClientReconnectOptions): this {
    if (this.#postpone(() => this.reconnect(stores))) return this;
    if (this.#ended) {
      this.options.incomingStore = stores?.incomingStore;
      this.options.outgoingStore = stores?.outgoingStore;
    }
    this.reconnecting = true;
    if (this.#isOpen) this.#connector.restart();
    else this.connect();
    return this;
  }

  /**
   * Schedules `retry` and returns true if a connection or the client is in the middle of ending.
   */
  #postpone(retry: () => void): boolean {
    if (!this.#isGoingDown && (!this.#ended || this.disconnected)) return false;
    const endCalls = this.#endCalls;
    void Promise.allSettled([this.#ended]).then(() => endCalls === this.#endCalls && retry());
    return true;
  }

  get #client(): Client {
    return this.#connector.client;
  }

  get #isVersion5(): boolean {
    return this.options.protocolVersion === 5;
  }

  #requireOpen(): void {
    if (this.disconnecting) throw new Error('client disconnecting');
  }

  #newConnector(): Connector {
    const connector = new Connector(this.#url, this.options, {
      onAttempt: referral => this.#onAttempt(referral),
      open: (options, signal) => this.stream.open(this.#transport(options), this.#url, signal),
      onMessage: message => this.#onMessage(message),
      onAuth: (packet, done) => this.handleAuth(packet, done),
      onSend: packet => this.#onSend(packet),
      onReceive: packet => this.#onReceive(packet),
      renew: () => this.#filters.renew(),
    });
    connector.client.on('up', ({ connack }) => this.#onUp(connack));
    connector.client.on('down', error => {
      this.#isGoingDown = true;
      try {
        this.#onDown(error);
      } finally {
        this.#isGoingDown = false;
      }
    });
    connector.client.on('oversized', ({ topic, bytes }) => {
      const text = `exceeding packets size publish: skipped ${bytes} bytes on topic ${topic}`;
      this.emit('error', new ErrorWithReasonCode(text, 0x95));
    });
    return connector;
  }

  #transport(options: ClientOptions): Transport {
    const target = this.#target;
    const { createWebsocket: create, forceNativeWebSocket } = this.options;
    if (typeof target === 'function')
      return (_, { signal }) => platform.adopt(target(this), signal);
    if (isWebSocket(this.#url) && create) {
      return ({ href }, { signal }) =>
        customWebSocket(create(href, ['mqtt'], this.options), signal);
    }
    const isNative = isWebSocket(this.#url) && forceNativeWebSocket && 'WebSocket' in globalThis;
    return isNative ? webSocketTransport : platform.transport([this.#url], options);
  }

  #openOutgoing(): OutgoingMessages {
    const { outgoingStore } = this.options;
    return new OutgoingMessages((message, signal) => this.#send(message, signal), outgoingStore);
  }

  #send(message: OutgoingMessage, signal?: AbortSignal): Promise<PublishResult> {
    const { topic, payload, qos, retain, properties } = message;
    const init = { qos, retain, signal };
    if (properties && this.#isVersion5) Object.assign(init, publishInit(properties));
    return this.#client.publish(topic, payload, init);
  }

  #onAttempt(referral: URL | undefined): void {
    this.#isOpen = true;
    if (this.stream.closed) this.stream = new ConnectionStream();
    if (this.reconnecting) this.emit('reconnect');
    this.serverProperties = undefined;
    if (typeof this.#target === 'function') return;
    const { servers, transformWsUrl } = this.options;
    const urls =
      servers || this.#target.length === 1 ? serverUrls(givenOptions(this.options)) : this.#target;
    this.#url = referral ?? urls[this.#attempts++ % urls.length];
    if (servers) Object.assign(this.options, addressOptions(this.#url));
    if (transformWsUrl && isWebSocket(this.#url)) {
      this.#url = new URL(transformWsUrl(this.#url.href, this.options, this));
    }
  }

  #onSend(packet: ClientPacket): void {
    if (this.listenerCount('packetsend') > 0) this.#emitPacket('packetsend', packet);
  }

  #onReceive(packet: ServerPacket): void {
    if (this.listenerCount('packetreceive') > 0) this.#emitPacket('packetreceive', packet);
    if (packet.type === packetType.disconnect) this.#emitPacket('disconnect', packet);
    if (packet.type === packetType.connack) {
      this.serverProperties = (packetShape(packet, 5) as IConnackPacket).properties;
    }
  }

  /** A listener that throws must not disturb the engine. */
  #emitPacket(event: string, packet: ClientPacket | ServerPacket): void {
    try {
      this.emit(event, packetShape(packet, this.#client.protocolVersion));
    } catch (error) {
      uncaught(error);
    }
  }

  #onUp(connack: ConnackPacket): void {
    this.connected = true;
    this.reconnecting = false;
    this.#emitPacket('connect', connack);
  }

  #onDown(error: MqttError | undefined): void {
    if (this.connected) this.serverProperties = undefined;
    this.connected = false;
    const isReported = error && (!isPlainEnd(error) || error.reasonCode === 0x8e);
    if (isReported) this.#emitError(error);
    this.stream.finish(error?.cause instanceof Error ? this.#mqttJsError(error) : undefined);
    // A listener may have ended the client.
    if (this.#client.state === 'closed') this.reconnecting = false;
    else if (!this.reconnecting) {
      this.emit('offline');
      this.reconnecting = true;
    }
    const wasOpen = this.#isOpen;
    // Cleared first, because a 'close' listener may end the client.
    this.#isOpen = false;
    if (wasOpen) this.emit('close');
  }

  #onMessage(message: InboundMessage): void {
    if (
      this.handleMessage !== MqttClient.prototype.handleMessage ||
      this.options.customHandleAcks
    ) {
      this.#turns.push(message);
      return;
    }
    try {
      const packet = shapeOf(message);
      this.emit('message', packet.topic, packet.payload, packet);
    } finally {
      message.finish(0);
    }
  }

  /** Reports an error that has no callback. Without a listener it is ignored. */
  #emitError(error: Error): void {
    this.emit('error', this.#mqttJsError(error));
  }

  #withMqttJsErrors<T>(promise: Promise<T>): Promise<T> {
    return promise.catch(error => {
      throw this.#mqttJsError(error);
    });
  }

  #mqttJsError(error: Error): Error {
    return toMqttJsError(error, this.options.protocolVersion ?? defaults.protocolVersion);
  }

  #callBack<T>(promise: Promise<T>, done?: (error?: Error, value?: T) => void): this {
    promise.then(
      value => queueMicrotask(() => done?.(undefined, value)),
      error => {
        if (done === undefined && !isForCallbackOnly(error)) this.#emitError(error);
        else queueMicrotask(() => done?.(this.#mqttJsError(error)));
      },
    );
    return this;
  }
}

function isWebSocket({ protocol }: URL): boolean {
  return /^wss?:$/.test(protocol);
}

/** An inbound message is its PUBLISH packet with methods added. */
function shapeOf(message: InboundMessage): IPublishPacket {
  return publishShape(message as InboundMessage & PublishPacket);
}
