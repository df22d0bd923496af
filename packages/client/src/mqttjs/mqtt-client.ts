/**
 * A client with the events and callbacks of MQTT.js 5. It throws for an MQTT.js option that it
 * cannot honor, instead of behaving differently.
 */

import type { PublishPacket } from '@godwit/protocol/client';
import { isValidTopicName } from '@godwit/protocol/client';
import * as packetType from '@godwit/protocol/packet-types';
import { systemRandom } from '@godwit/runtime';
import type { CloseOptions, PublishResult } from '../call-options.ts';
import type { Client } from '../client.ts';
import { PublishError } from '../errors.ts';
import type { InboundMessage } from '../middleware/middleware.ts';
import { AwaitedCalls } from './awaited-calls.ts';
import {
  closeOptions,
  type Filters,
  type IClientPublishOptions,
  type IClientSubscribeOptions,
  type IClientUnsubscribeProperties,
  type IDisconnectOptions,
  type Payload,
  payloadOf,
  qosOf,
} from './call-arguments.ts';
import { callBack, mqttJsError, withMqttJsErrors } from './call-results.ts';
import type {
  ClientSubscribeCallback,
  DoneCallback,
  GenericCallback,
  MqttClientEventCallbacks,
  PacketCallback,
} from './callbacks.ts';
import { ConnectionEvents } from './connection/connection-events.ts';
import { ConnectionStream } from './connection/connection-stream.ts';
import { Connector } from './connection/connector.ts';
import { Endpoint } from './connection/endpoint.ts';
import { Emitter } from './emitter.ts';
import { handleMessage } from './handle-message.ts';
import { MessageTurns } from './message-turns.ts';
import {
  type ConnectOptions,
  defaults,
  givenOptions,
  type IClientReconnectOptions,
} from './options/options.ts';
import { PassedOptions } from './options/passed-options.ts';
import { type OutgoingMessage, OutgoingMessages } from './outgoing-messages.ts';
import { publishShape } from './packet-shapes.ts';
import type {
  IAckPacket,
  IAuthPacket,
  IConnackPacket,
  IPublishPacket,
  ISubscriptionGrant,
  Packet,
} from './packets/packets.ts';
import { copyProperties, publishInit } from './packets/properties.ts';
import { TopicAliases } from './packets/topic-aliases.ts';
import { refusedPackets } from './reason-error.ts';
import { called, type IStore } from './store.ts';
import { SubscribedFilters, type SubscribeResult } from './subscribed-filters.ts';

/** The version of MQTT.js whose behavior this entry follows. */
export const MQTTJS_VERSION: string = '5.16.0';

/** A Node duplex stream. */
export type IStream = object;
/** Makes the Node stream for one attempt. An 'error' on the stream ends the attempt. */
export type StreamBuilder = (client: MqttClient, options?: IClientOptions) => IStream;

type Topics = string | readonly string[];

/** The options of `connect`. */
export interface IClientOptions extends ConnectOptions {
  /** Returns the WebSocket URL for each attempt. It may also change `client.options`. */
  transformWsUrl?: (url: string, options: IClientOptions, client: MqttClient) => string;
  /** Makes the WebSocket for each attempt: a standard one, or one from the package `ws`. */
  createWebsocket?: (url: string, protocols: string[], options: IClientOptions) => object;
}

export class MqttClient extends Emitter<MqttClientEventCallbacks> {
  static readonly VERSION: string = MQTTJS_VERSION;
  connected = false;
  reconnecting = false;
  disconnecting = false;
  disconnected = false;
  /** The options. Changes apply from the next attempt on. */
  options: IClientOptions;
  /** The current attempt or connection. `destroy()` cuts it, and the client reconnects. */
  stream: ConnectionStream = new ConnectionStream();
  /** The CONNACK properties of the current connection, or of the latest refusal. */
  serverProperties: IConnackPacket['properties'];
  readonly #endpoint: Endpoint<MqttClient>;
  readonly #events: ConnectionEvents = new ConnectionEvents(this);
  readonly #filters: SubscribedFilters;
  readonly #turns: MessageTurns;
  readonly #aliases: TopicAliases = new TopicAliases();
  readonly #awaited: AwaitedCalls = new AwaitedCalls();
  readonly #passed: PassedOptions;
  #connector: Connector;
  #outgoing: OutgoingMessages;
  /** Set by `end()`; settles after the 'end' event. */
  #ended: Promise<void> | undefined;
  /** Counts calls of `end()`. Each cancels a `reconnect()` that has been postponed. */
  #endCalls = 0;

  /**
   * @param target the servers, or a function that makes a Node stream for each attempt
   * @param passed the program's own options object. Its changes apply from the next attempt on.
   * @throws TypeError, RangeError for invalid or unsupported options
   */
  constructor(
    target: readonly URL[] | StreamBuilder,
    options: IClientOptions,
    passed: object = options,
  ) {
    super();
    this.#passed = new PassedOptions(passed);
    this.options = { ...defaults, ...givenOptions(options) };
    if (typeof options.clientId !== 'string') this.options.clientId = MqttClient.defaultId();
    this.#endpoint = new Endpoint<MqttClient>(this, target, options.protocol);
    this.#filters = new SubscribedFilters(this, (packet, isRenewal) => {
      const connector = this.#connector;
      if (isRenewal) return connector.askFirst(packet);
      return this.#outgoing.inTurn(() => connector.ask(packet));
    });
    this.#turns = new MessageTurns(
      (message, done) => handleMessage(this, shapeOf(message), done),
      isFull => this.#connector.session.setBacklog(this, isFull && !this.disconnecting),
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

  /** The option `outgoingStore`. There is no default store. */
  get outgoingStore(): IStore | undefined {
    return this.options.outgoingStore;
  }

  /** The option `incomingStore`. There is no default store. */
  get incomingStore(): IStore | undefined {
    return this.options.incomingStore;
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
    const published = this.#publish(topic, payloadOf(message), given, !!then);
    return callBack(this, published, then);
  }

  publishAsync(
    topic: string,
    message: Payload,
    options?: IClientPublishOptions | null,
  ): Promise<IAckPacket | undefined> {
    try {
      return this.#publish(topic, payloadOf(message), options, true, true);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * @param isAwaited whether the program waits for the result
   * @param convertsErrors does the job of `withMqttJsErrors`, without a second promise
   */
  async #publish(
    topic: string,
    payload: string | Uint8Array,
    options: IClientPublishOptions | null | undefined,
    isAwaited: boolean,
    convertsErrors: boolean = false,
  ): Promise<IAckPacket | undefined> {
    const { retain = false, properties, cbStorePut } = options ?? {};
    const qos = qosOf(options?.qos);
    this.#requireOpen();
    const name = this.#aliases.topicOf(topic, properties?.topicAlias);
    if (!isValidTopicName(name)) throw new Error(`Invalid topic: ${topic}`);
    const plain = { cmd: 'publish', topic: name, payload, qos, retain, dup: false } as const;
    const packet = properties ? { ...plain, properties: copyProperties(properties) } : plain;
    const mayWait =
      qos > 0 || !this.connected || this.#outgoing.isBusy || this.#filters.pending.size > 0;
    const awaited = isAwaited && mayWait ? this.#awaited : undefined;
    const published = this.#outgoing.publish(packet, cbStorePut, awaited);
    const messageId = this.#outgoing.lastId;
    try {
      const { reasonCode } = await published;
      if (qos === 0) return undefined;
      if (this.disconnecting && this.#outgoing.isLast(messageId)) this.emit('outgoingEmpty');
      return { ...packet, messageId, reasonCode } as IAckPacket;
    } catch (error) {
      if (error instanceof PublishError && error.code === 'publish-refused') {
        refusedPackets.set(error, {
          ...packet,
          messageId,
          reasonCode: error.reasonCode,
        } as IAckPacket);
      }
      throw convertsErrors ? mqttJsError(this, error as Error) : error;
    }
  }

  /** Sends PINGREQ if the client is connected. The answer is a 'packetreceive' event. */
  sendPing(): void {
    this.#connector.session.connection?.send({ type: packetType.pingreq });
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
    const subscribed = this.#subscribe(filters, given);
    return callBack(
      this,
      then ? this.#awaited.watch(subscribed) : subscribed,
      then &&
        ((error, result) => then(error ?? result?.error ?? null, result?.granted, result?.packet)),
    );
  }

  /** Subscribes, skipping filters that already have the same or a higher QoS. */
  async subscribeAsync(
    filters: Filters,
    options?: IClientSubscribeOptions | null,
  ): Promise<ISubscriptionGrant[]> {
    const subscribed = this.#awaited.watch(this.#subscribe(filters, options));
    const { error, granted } = await withMqttJsErrors(this, subscribed);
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
    const unsubscribed = this.#unsubscribe(filters, options);
    return callBack(this, then ? this.#awaited.watch(unsubscribed) : unsubscribed, then);
  }

  /** Resolves with the UNSUBACK packet. */
  // biome-ignore lint/suspicious/noExplicitAny: programs use the result as a packet or as void
  unsubscribeAsync(filters: Topics, options?: IClientUnsubscribeProperties): Promise<any> {
    return withMqttJsErrors(this, this.#awaited.watch(this.#unsubscribe(filters, options)));
  }

  async #unsubscribe(filters: Topics, options?: object): Promise<Packet | undefined> {
    this.#requireOpen();
    return this.#filters.unsubscribe([filters].flat(), options ?? {});
  }

  /**
   * Waits for acknowledgements while the connection lasts, then disconnects. `force` cuts the
   * connection at once, even during an earlier `end`, and the server publishes the will. With
   * invalid `options` the client still ends, and `done` gets the error.
   */
  end(done?: DoneCallback): this;
  end(force?: boolean, done?: DoneCallback): this;
  end(options?: IDisconnectOptions, done?: DoneCallback): this;
  end(force?: boolean, options?: IDisconnectOptions, done?: DoneCallback): this;
  end(...given: (boolean | IDisconnectOptions | DoneCallback | undefined)[]): this {
    const force = given.includes(true);
    const options = given.find(value => value && typeof value === 'object');
    const done = given.find(value => typeof value === 'function');
    return callBack(this, this.endAsync(force, options as IDisconnectOptions | undefined), done);
  }

  async endAsync(
    force: boolean | IDisconnectOptions = false,
    options: IDisconnectOptions = typeof force === 'object' ? force : {},
  ): Promise<void> {
    const { closing, fault } = closeOptions(options ?? {}, this.#connector.session.connect);
    this.disconnecting = true;
    this.#connector.isEnding = true;
    this.#endCalls += 1;
    const isFirst = !this.#ended;
    this.#ended ??= this.#closeStores();
    const ended = this.#ended;
    if (force === true) void this.#connector.destroy();
    else if (isFirst) void this.#drain(closing);
    await ended;
    if (fault) throw fault;
  }

  /** Closes once the current connection or attempt has delivered everything, or is lost. */
  async #drain(options: CloseOptions): Promise<void> {
    const client = this.#client;
    const { handedOver } = this.#outgoing;
    // While reading is paused, keep alive cannot notice that the server is gone.
    this.#connector.session.setBacklog(this, false);
    if (this.#events.isOpen && handedOver) await handedOver;
    const { pending } = this.#filters;
    if (this.connected && pending.size > 0) await Promise.allSettled(pending);
    const { queued, inFlight } = client.stats;
    await client.close({
      ...options,
      drain: this.connected || (this.#events.isOpen && queued + inFlight > 0),
    });
  }

  async #closeStores(): Promise<void> {
    const connector = this.#connector;
    await connector.client.closed;
    await connector.unlessForced(this.#outgoing.settled());
    const stores = [this.options.incomingStore, this.options.outgoingStore];
    const closed = stores.map(async store => store && called(done => store.close(done)));
    const results = (await connector.unlessForced(Promise.allSettled(closed))) ?? [];
    this.disconnected = true;
    this.emit('end');
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  /** Connects now: for the first time with `manualConnect`, or again after `end`. */
  connect(): this {
    this.#awaited.resume();
    if (this.#postpone(() => this.connect())) return this;
    if (this.#client.state === 'closed') {
      const ended = this.#connector;
      this.#connector = this.#newConnector();
      this.#connector.inherit(ended);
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
    this.#awaited.resume();
    // An attempt that starts in the meantime is the new connection that this call asks for.
    if (this.#postpone(() => this.#events.isOpen || this.reconnect(stores))) return this;
    if (this.#ended) {
      this.options.incomingStore = stores?.incomingStore;
      this.options.outgoingStore = stores?.outgoingStore;
    }
    this.reconnecting = true;
    if (this.#events.isOpen) this.#connector.restart();
    else this.connect();
    return this;
  }

  /**
   * Schedules `retry` and returns true if a connection or the client is in the middle of ending.
   */
  #postpone(retry: () => void): boolean {
    if (!this.#events.isGoingDown && (!this.#ended || this.disconnected)) return false;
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
    const connector = new Connector(this.#endpoint.url, {
      options: () => this.options,
      onAttempt: referral => {
        // A 'reconnect' listener and `transformWsUrl` may both write to the passed options.
        this.#events.onAttempt();
        Object.assign(this.options, this.#passed.takeChanges());
        this.#endpoint.advance(referral);
        Object.assign(this.options, this.#passed.takeChanges());
      },
      open: signal => this.stream.open(this.#endpoint.transport(), this.#endpoint.url, signal),
      onMessage: message => this.#onMessage(message),
      onGiveUp: error => this.#awaited.stop(error),
      onAuth: (packet, done) => this.handleAuth(packet, done),
      onSend: packet => this.#events.onSend(packet),
      onReceive: packet => this.#events.onReceive(packet),
      renew: () => this.#filters.renew(),
    });
    this.#events.watch(connector);
    return connector;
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
}

/** An inbound message is its PUBLISH packet with methods added. */
function shapeOf(message: InboundMessage): IPublishPacket {
  return publishShape(message as InboundMessage & PublishPacket);
}
