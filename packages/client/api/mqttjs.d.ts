// mqttjs/index.d.ts
import './node-platform.ts';
import * as mqtt from './mqtt.ts';
export { type AckHandler, type BaseMqttProtocol, type Callback, Client, type ClientSubscribeCallback, type CloseCallback, type ConnectOptions, connect, connectAsync, DefaultMessageIdProvider, type DoneCallback, ErrorWithReasonCode, ErrorWithSubackPacket, type GenericCallback, type IAckPacket, type IAuthPacket, type IClientOptions, type IClientPublishOptions, type IClientReconnectOptions, type IClientSubscribeOptions, type IClientSubscribeProperties, type IClientUnsubscribeProperties, type IConnackPacket, type IDisconnectOptions, type IDisconnectPacket, type IMessageIdProvider, type IPublishPacket, type ISecureClientOptions, type IStore, type IStream, type ISubackPacket, type ISubscriptionGrant, type ISubscriptionMap, type ISubscriptionRequest, MQTTJS_VERSION, MqttClient, type MqttClientEventCallbacks, type MqttJsPayload, type MqttJsProperties, type MqttProtocol, type MqttProtocolWithUnix, type OnCloseCallback, type OnConnectCallback, type OnDisconnectCallback, type OnErrorCallback, type OnMessageCallback, type OnPacketCallback, type Packet, type PacketCallback, type QoS, ReasonCodes, Store, type StoredPacket, type StorePutCallback, type StreamBuilder, type Timer, type TimerVariant, type TlsOptions, type TransportOptions, UniqueMessageIdProvider, type VoidCallback, validateTopic, validateTopics, } from './mqtt.ts';
export { mqtt as default };

// mqttjs/mqtt.d.ts
export type { QoS } from '@godwit/protocol/internal/client';
export type { IClientPublishOptions, IClientSubscribeOptions, IDisconnectOptions, ISubscriptionMap, } from './call-arguments.ts';
export { type IClientSubscribeProperties, type IClientUnsubscribeProperties, type ISubscriptionRequest, validateTopic, validateTopics, } from './call-arguments.ts';
export type { AckHandler, Callback, ClientSubscribeCallback, CloseCallback, DoneCallback, GenericCallback, MqttClientEventCallbacks, OnCloseCallback, OnConnectCallback, OnDisconnectCallback, OnErrorCallback, OnMessageCallback, OnPacketCallback, PacketCallback, StorePutCallback, VoidCallback, } from './callbacks.ts';
export { connect, connectAsync } from './connect.ts';
export { DefaultMessageIdProvider, type IMessageIdProvider, UniqueMessageIdProvider, } from './message-id-providers.ts';
export type { IClientOptions, IStream } from './mqtt-client.ts';
export { MQTTJS_VERSION, MqttClient, MqttClient as Client, type StreamBuilder, } from './mqtt-client.ts';
export type { BaseMqttProtocol, ConnectOptions, IClientReconnectOptions, MqttProtocol, MqttProtocolWithUnix, Timer, TimerVariant, } from './options/options.ts';
export type { IAckPacket, IAuthPacket, IConnackPacket, IDisconnectPacket, IPublishPacket, ISubackPacket, ISubscriptionGrant, Packet, } from './packets/packets.ts';
export type { MqttJsProperties } from './packets/properties.ts';
export type { MqttJsPayload } from './payload/payload.ts';
export { ErrorWithReasonCode, ErrorWithSubackPacket, ReasonCodes } from './reason-error.ts';
export { type IStore, Store, type StoredPacket } from './store.ts';
export type { ISecureClientOptions, TlsOptions, TransportOptions, } from './transport-options.ts';

// mqttjs/call-arguments.d.ts
import type { ConnectPacket, QoS } from '@godwit/protocol/internal/client';
import type { CloseOptions } from '../call-options.ts';
import { type MqttJsProperties } from './packets/properties.ts';
export interface IClientPublishOptions {
    qos?: QoS;
    retain?: boolean;
    properties?: MqttJsProperties;
    dup?: boolean;
    cbStorePut?: () => void;
}
export interface IClientSubscribeOptions {
    qos?: QoS;
    nl?: boolean;
    rap?: boolean;
    rh?: 0 | 1 | 2 | (number & {});
    properties?: Pick<MqttJsProperties, 'userProperties'> & {
        subscriptionIdentifier?: number;
    };
}
export interface ISubscriptionRequest extends IClientSubscribeOptions {
    topic: string;
}
export type IClientSubscribeProperties = Pick<IClientSubscribeOptions, 'properties'>;
export interface IClientUnsubscribeProperties {
    properties?: Pick<MqttJsProperties, 'userProperties'>;
}
export type ISubscriptionMap = Record<string, IClientSubscribeOptions | boolean>;
export interface IDisconnectOptions {
    cmd?: 'disconnect';
    reasonCode?: number;
    properties?: {
        reasonString?: string;
        sessionExpiryInterval?: number;
        serverReference?: string;
        userProperties?: MqttJsProperties['userProperties'];
    };
}
export type Filters = string | readonly string[] | ISubscriptionMap;
export type Payload = string | Uint8Array | ArrayBuffer | null | undefined;
export declare function payloadOf(message: Payload): string | Uint8Array;
export declare function qosOf(qos: QoS | undefined): QoS;
export declare function isForced(filters: Filters): boolean;
export declare function filterEntries(filters: Filters, options: IClientSubscribeOptions): [string, IClientSubscribeOptions][];
export declare function closeOptions({ reasonCode, properties }: IDisconnectOptions, connect: ConnectPacket): {
    closing: CloseOptions;
    fault?: unknown;
};
export declare function validateTopic(filter: string): boolean;
export declare function validateTopics(filters: readonly string[]): string | null;

// call-options.d.ts
import type { QoS, UserProperty } from '@godwit/protocol/internal/client';
export type Awaitable<T> = T | Promise<T>;
export type UserProperties = readonly UserProperty[];
export interface CallOptions {
    signal?: AbortSignal;
    timeoutMs?: number;
}
export interface PublishInit {
    qos?: QoS;
    retain?: boolean;
    payloadFormatIndicator?: 0 | 1;
    expiryMs?: number;
    contentType?: string;
    responseTopic?: string;
    correlationData?: Uint8Array;
    userProperties?: UserProperties;
}
export interface PublishCallOptions extends CallOptions {
    until?: Until;
}
export interface SubscribeInit {
    qos?: QoS;
    share?: string;
    noLocal?: boolean;
    retainAsPublished?: boolean;
    retainHandling?: 0 | 1 | 2;
    userProperties?: UserProperties;
    subscriptionIdentifier?: number;
    ack?: 'auto' | 'manual';
    endSignal?: AbortSignal;
    qos0MessagesMax?: number;
    qos0BytesMax?: number;
    whenFull?: 'drop' | 'pause';
}
export interface CloseOptions extends CallOptions {
    drain?: boolean;
    reasonCode?: number;
    reasonString?: string;
    sessionExpiryMs?: number | 'never';
    userProperties?: UserProperties;
}
export interface EachOptions<M> {
    concurrency?: number;
    keyBy?(message: M): unknown;
    onError?(error: unknown, message: M): 'ack' | 'nack' | 'abandon' | 'retry' | 'stop';
}
export type Until = 'sent' | 'stored' | 'acked';
export interface PublishResult {
    readonly reasonCode: number;
    readonly reasonString?: string;
    readonly userProperties?: readonly UserProperty[];
}

// mqttjs/packets/properties.d.ts
import type { Properties } from '@godwit/protocol/internal/client';
import type { PublishInit } from '../../call-options.ts';
import type { Bytes } from '../payload/payload.ts';
export interface MqttJsProperties {
    payloadFormatIndicator?: boolean;
    messageExpiryInterval?: number;
    responseTopic?: string;
    correlationData?: Uint8Array;
    userProperties?: Record<string, string | readonly string[]>;
    contentType?: string;
    topicAlias?: number;
    subscriptionIdentifier?: number | readonly number[];
}
export interface PublishProperties extends MqttJsProperties {
    correlationData?: Bytes;
    userProperties?: Record<string, string | string[]>;
    subscriptionIdentifier?: number | number[];
}
export declare function publishInit(properties?: MqttJsProperties): PublishInit;
export declare function copyProperties(properties: MqttJsProperties): MqttJsProperties;
export declare function binaryData(data: Uint8Array | string | undefined): Uint8Array | undefined;
export declare function mqttJsProperties(properties?: Properties): PublishProperties | undefined;

// mqttjs/payload/payload.d.ts
export type MqttJsPayload = Uint8Array & {
    toString(encoding?: string, start?: number, end?: number): string;
};
export type MessagePayload = typeof globalThis extends Record<'Buffer', {
    concat(list: never): infer Bytes;
}> ? Bytes : MqttJsPayload;
export type Bytes = any;

// mqttjs/callbacks.d.ts
import type { IAckPacket, IConnackPacket, IDisconnectPacket, IPublishPacket, ISubackPacket, ISubscriptionGrant, Packet } from './packets/packets.ts';
import type { MessagePayload } from './payload/payload.ts';
export type DoneCallback = (error?: Error) => void;
export type PacketCallback = (error?: Error, packet?: IAckPacket) => void;
export type ClientSubscribeCallback = (error: Error | null, granted?: ISubscriptionGrant[], packet?: ISubackPacket) => void;
export type OnConnectCallback = (packet: IConnackPacket) => void;
export type OnMessageCallback = (topic: string, payload: MessagePayload, packet: IPublishPacket) => void;
export type OnErrorCallback = (error: Error) => void;
export type OnDisconnectCallback = (packet: IDisconnectPacket) => void;
export type OnPacketCallback = (packet: Packet) => void;
export type GenericCallback<T> = (error?: Error, result?: T) => void;
export type CloseCallback = (error?: Error) => void;
export type VoidCallback = () => void;
export type Callback = () => void;
export type OnCloseCallback = () => void;
export type StorePutCallback = () => void;
export type AckHandler = (topic: string, payload: MessagePayload, packet: IPublishPacket, done: (error: Error | number | null, code?: number) => void) => void;
export interface MqttClientEventCallbacks {
    connect(packet: IConnackPacket): void;
    message(topic: string, payload: any, packet: IPublishPacket): void;
    packetsend(packet: Packet): void;
    packetreceive(packet: Packet): void;
    disconnect(packet: IDisconnectPacket): void;
    error(error: Error & {
        code?: any;
    }): void;
    close(): void;
    end(): void;
    reconnect(): void;
    offline(): void;
    outgoingEmpty(): void;
}

// mqttjs/packets/packets.d.ts
import type { QoS } from '@godwit/protocol/internal/client';
import type { Bytes } from '../payload/payload.ts';
import type { PublishProperties } from './properties.ts';
type UserProperties = Record<string, string | string[]>;
interface BasePacket {
    messageId?: number;
    length?: number;
}
export interface IPublishPacket extends BasePacket {
    cmd: 'publish';
    topic: string;
    payload: Bytes;
    qos: QoS;
    retain: boolean;
    dup: boolean;
    properties?: PublishProperties;
}
export interface ServerProperties extends AckProperties {
    [name: string]: unknown;
    sessionExpiryInterval?: number;
    receiveMaximum?: number;
    maximumQoS?: number;
    maximumPacketSize?: number;
    topicAliasMaximum?: number;
    serverKeepAlive?: number;
    retainAvailable?: boolean;
    wildcardSubscriptionAvailable?: boolean;
    subscriptionIdentifiersAvailable?: boolean;
    sharedSubscriptionAvailable?: boolean;
    assignedClientIdentifier?: string;
    responseInformation?: string;
    serverReference?: string;
}
interface AckProperties {
    userProperties?: UserProperties;
    reasonString?: string;
}
export interface IConnackPacket extends BasePacket {
    cmd: 'connack';
    sessionPresent: boolean;
    reasonCode: number;
    returnCode: number;
    properties?: ServerProperties;
}
export interface IDisconnectPacket extends BasePacket {
    cmd: 'disconnect';
    reasonCode?: number;
    properties?: {
        reasonString?: string;
        serverReference?: string;
        sessionExpiryInterval?: number;
        userProperties?: UserProperties;
    };
}
export interface IAckPacket extends IPublishPacket {
    messageId: number;
    reasonCode: number;
}
export interface ISubscriptionGrant {
    topic: string;
    qos: number;
    nl?: boolean;
    rap?: boolean;
    rh?: number;
}
export interface ISubackPacket extends BasePacket {
    cmd: 'suback';
    messageId: number;
    granted: number[];
    properties?: AckProperties;
}
export interface IAuthPacket extends BasePacket {
    cmd: 'auth';
    reasonCode: number;
    properties?: AckProperties & {
        authenticationMethod?: string;
        authenticationData?: Bytes;
    };
}
type OtherPacket = {
    cmd: 'connect';
    clientId: string;
    protocolId: 'MQTT' | 'MQIsdp';
    protocolVersion: 3 | 4 | 5;
    clean: boolean;
    keepalive: number;
    username?: string;
    password?: Bytes;
    will?: Pick<IPublishPacket, 'topic' | 'payload' | 'qos' | 'retain' | 'properties'>;
} | {
    cmd: 'subscribe';
    subscriptions: (ISubscriptionGrant & {
        qos: QoS;
    })[];
} | {
    cmd: 'unsubscribe';
    unsubscriptions: string[];
} | {
    cmd: 'unsuback';
    granted: number[];
} | {
    cmd: 'puback' | 'pubrec' | 'pubrel' | 'pubcomp';
    reasonCode?: number;
} | {
    cmd: 'pingreq' | 'pingresp';
};
export type Packet = (IPublishPacket | IConnackPacket | IDisconnectPacket | IAckPacket | ISubackPacket | IAuthPacket | (OtherPacket & {
    properties?: AckProperties;
})) & BasePacket;
export {};

// mqttjs/connect.d.ts
import { type IClientOptions, MqttClient } from './mqtt-client.ts';
export declare function connect(url?: string | URL | IClientOptions | null, options?: IClientOptions | null): MqttClient;
export declare function connectAsync(url?: string | URL | IClientOptions | null, options?: IClientOptions | null, allowRetries?: boolean): Promise<MqttClient>;

// mqttjs/mqtt-client.d.ts
import { type Filters, type IClientPublishOptions, type IClientSubscribeOptions, type IClientUnsubscribeProperties, type IDisconnectOptions, type Payload } from './call-arguments.ts';
import type { ClientSubscribeCallback, DoneCallback, GenericCallback, MqttClientEventCallbacks, PacketCallback } from './callbacks.ts';
import { ConnectionStream } from './connection/connection-stream.ts';
import { Emitter } from './emitter.ts';
import { type ConnectOptions, type IClientReconnectOptions } from './options/options.ts';
import type { IAckPacket, IAuthPacket, IConnackPacket, IPublishPacket, ISubscriptionGrant, Packet } from './packets/packets.ts';
import type { IStore } from './store.ts';
export declare const MQTTJS_VERSION: string;
export type IStream = object;
export type StreamBuilder = (client: MqttClient, options?: IClientOptions) => IStream;
type Topics = string | readonly string[];
export interface IClientOptions extends ConnectOptions {
    transformWsUrl?: (url: string, options: IClientOptions, client: MqttClient) => string;
    createWebsocket?: (url: string, protocols: string[], options: IClientOptions) => object;
}
export declare class MqttClient extends Emitter<MqttClientEventCallbacks> {
    #private;
    static readonly VERSION: string;
    connected: boolean;
    reconnecting: boolean;
    disconnecting: boolean;
    disconnected: boolean;
    options: IClientOptions;
    stream: ConnectionStream;
    serverProperties: IConnackPacket['properties'];
    constructor(target: readonly URL[] | StreamBuilder, options: IClientOptions, passed?: object);
    static defaultId(): string;
    get keepalive(): number;
    get outgoingStore(): IStore | undefined;
    get incomingStore(): IStore | undefined;
    get queue(): {
        readonly length: number;
    };
    get dropped(): number;
    handleMessage(_packet: IPublishPacket, done: (error?: Error) => void): void;
    handleAuth(_packet: IAuthPacket, done: GenericCallback<IAuthPacket>): void;
    publish(topic: string, message: Payload, done?: PacketCallback): this;
    publish(topic: string, message: Payload, options?: IClientPublishOptions | null, done?: PacketCallback): this;
    publishAsync(topic: string, message: Payload, options?: IClientPublishOptions | null): Promise<IAckPacket | undefined>;
    sendPing(): void;
    getLastMessageId(): number;
    removeOutgoingMessage(messageId: number): this;
    subscribe(filters: Filters, done?: ClientSubscribeCallback): this;
    subscribe(filters: Filters, options?: IClientSubscribeOptions | null, done?: ClientSubscribeCallback): this;
    subscribeAsync(filters: Filters, options?: IClientSubscribeOptions | null): Promise<ISubscriptionGrant[]>;
    unsubscribe(filters: Topics, done?: GenericCallback<Packet>): this;
    unsubscribe(filters: Topics, options?: object, done?: GenericCallback<Packet>): this;
    unsubscribeAsync(filters: Topics, options?: IClientUnsubscribeProperties): Promise<any>;
    end(done?: DoneCallback): this;
    end(force?: boolean, done?: DoneCallback): this;
    end(options?: IDisconnectOptions, done?: DoneCallback): this;
    end(force?: boolean, options?: IDisconnectOptions, done?: DoneCallback): this;
    endAsync(force?: boolean | IDisconnectOptions, options?: IDisconnectOptions): Promise<void>;
    connect(): this;
    reconnect(stores?: IClientReconnectOptions): this;
}
export {};

// mqttjs/connection/connection-stream.d.ts
import type { ClientStream, Transport } from '../../network/transport.ts';
import { Emitter } from '../emitter.ts';
export declare class ConnectionStream extends Emitter {
    #private;
    closed: boolean;
    url: string | undefined;
    open(transport: Transport, url: URL, signal: AbortSignal): Promise<ClientStream>;
    destroy(error?: Error): this;
    end(): this;
    finish(error: Error | undefined): void;
}

// network/transport.d.ts
import type { ByteStream } from '@godwit/transport';
export type ClientStream = Pick<ByteStream, 'open' | 'write' | 'end' | 'destroy'> & Partial<Pick<ByteStream, 'pause' | 'resume'>>;
export type Transport = (url: URL, options: {
    signal: AbortSignal;
}) => Promise<ClientStream>;

// mqttjs/emitter.d.ts
export type Listener = (...args: any[]) => void;
type EventName = string | symbol;
type Any = any;
type Loose<T> = T extends object ? {
    [K in keyof T]-?: T[K] extends string | number | boolean ? T[K] : Any;
} & Record<string, Any> : T;
type LooseEach<Args extends unknown[]> = {
    [At in keyof Args]: 0 extends 1 & Args[At] ? Any : Loose<Args[At]>;
};
type ListenerOf<Events, E> = E extends keyof Events ? Events[E] extends (...args: infer Args) => void ? (...args: [...LooseEach<Args>, ...Any[]]) => void : Listener : Listener;
export declare class Emitter<Events = Record<string, Listener>> {
    #private;
    get [Symbol.toStringTag](): string;
    on<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
    on(event: EventName, listener: Listener): this;
    once<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
    once(event: EventName, listener: Listener): this;
    off<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
    off(event: EventName, listener: Listener): this;
    addListener<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
    addListener(event: EventName, listener: Listener): this;
    removeListener<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
    removeListener(event: EventName, listener: Listener): this;
    removeAllListeners(event?: EventName): this;
    prependListener<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
    prependListener(event: EventName, listener: Listener): this;
    prependOnceListener<E extends EventName>(event: E, listener: ListenerOf<Events, E>): this;
    prependOnceListener(event: EventName, listener: Listener): this;
    emit(event: EventName, ...args: unknown[]): boolean;
    eventNames(): EventName[];
    listeners(event: EventName): Listener[];
    rawListeners(event: EventName): Listener[];
    listenerCount(event: EventName, listener?: Listener): number;
    setMaxListeners(_count: number): this;
    getMaxListeners(): number;
}
export {};

// mqttjs/options/options.d.ts
import type { ClientOptions } from '../../options/options.ts';
import type { AckHandler } from '../callbacks.ts';
import { type IMessageIdProvider } from '../message-id-providers.ts';
import type { IAuthPacket } from '../packets/packets.ts';
import { type MqttJsProperties } from '../packets/properties.ts';
import type { IStore } from '../store.ts';
import type { TransportOptions } from '../transport-options.ts';
export type MqttProtocol = 'mqtt' | 'mqtts' | 'tcp' | 'ssl' | 'tls' | 'ws' | 'wss' | 'wx' | 'wxs' | 'ali' | 'alis' | MqttProtocolWithUnix;
export type BaseMqttProtocol = 'mqtt' | 'mqtts' | 'tcp' | 'ssl' | 'ws' | 'wss' | 'wx' | 'wxs' | 'ali' | 'alis';
export type MqttProtocolWithUnix = `${BaseMqttProtocol}+unix`;
export type TimerVariant = 'auto' | 'worker' | 'native';
export interface Timer {
    set(tick: () => void, intervalMs?: number): number;
    clear(id: number): void;
}
export interface ConnectOptions extends TransportOptions {
    protocol?: MqttProtocol;
    host?: string;
    hostname?: string;
    port?: number | string;
    path?: string;
    servers?: readonly {
        host: string;
        port: number;
        protocol?: MqttProtocol;
    }[];
    unixSocket?: boolean;
    defaultProtocol?: MqttProtocol;
    auth?: string;
    query?: Record<string, string> | string;
    manualConnect?: boolean;
    customHandleAcks?: AckHandler;
    forceNativeWebSocket?: boolean;
    clientId?: string;
    username?: string;
    password?: string | Uint8Array;
    keepalive?: number;
    clean?: boolean;
    protocolVersion?: 3 | 4 | 5;
    reconnectPeriod?: number;
    reconnectOnConnackError?: boolean;
    connectTimeout?: number;
    will?: {
        topic: string;
        payload: string | Uint8Array;
        qos?: 0 | 1 | 2;
        retain?: boolean;
        properties?: MqttJsProperties & {
            willDelayInterval?: number;
        };
    };
    properties?: {
        sessionExpiryInterval?: number;
        receiveMaximum?: number;
        maximumPacketSize?: number;
        topicAliasMaximum?: number;
        requestResponseInformation?: boolean;
        requestProblemInformation?: boolean;
        authenticationMethod?: string;
        authenticationData?: Uint8Array;
        userProperties?: MqttJsProperties['userProperties'];
    };
    inflightMax?: number;
    queueQoSZero?: boolean;
    resubscribe?: boolean;
    autoUseTopicAlias?: boolean;
    autoAssignTopicAlias?: boolean;
    outgoingStore?: IStore;
    incomingStore?: IStore;
    subscribeBatchSize?: number | null;
    messageIdProvider?: IMessageIdProvider;
    authPacket?: Partial<IAuthPacket>;
    timerVariant?: unknown;
    protocolId?: string;
    reschedulePings?: boolean;
    socksTimeout?: number;
    browserBufferSize?: number;
    browserBufferTimeout?: number;
    writeCache?: boolean;
    encoding?: string;
    binary?: boolean;
    objectMode?: boolean;
    my?: unknown;
    log?(...args: any[]): void;
}
export type IClientReconnectOptions = Pick<ConnectOptions, 'incomingStore' | 'outgoingStore'>;
export declare const defaults: Required<Pick<ConnectOptions, 'keepalive' | 'clean' | 'protocolVersion' | 'reconnectPeriod' | 'connectTimeout' | 'resubscribe'>>;
export declare function givenOptions<T extends object>(options: T): T;
export declare function clientOptions(options: ConnectOptions, clientId: string): ClientOptions;
export declare function unsupported(what: string): TypeError;
export declare function expiryMs(seconds: number | undefined): number | 'never' | undefined;

// options/options.d.ts
import type { Clock, Random } from '@godwit/runtime';
import type { EnhancedAuth } from '../auth/enhanced-auth.ts';
import type { Awaitable, EachOptions, PublishInit, SubscribeInit, UserProperties } from '../call-options.ts';
import type { Client } from '../client.ts';
import type { MqttError } from '../errors.ts';
import type { SessionStore } from '../journal/journal.ts';
import type { Message } from '../message/message.ts';
import type { Middleware } from '../middleware/middleware.ts';
import type { Transport } from '../network/transport.ts';
export interface Credentials {
    username?: string;
    password?: string | Uint8Array;
}
export interface Attempt {
    readonly number: number;
    readonly url: URL;
}
export interface ReconnectOptions {
    minMs?: number;
    maxMs?: number;
    jitter?: 'full' | 'decorrelated' | 'none';
    resetAfterMs?: number;
    retry?(error: MqttError, attempt: Attempt): boolean | number;
    followServerReference?: boolean;
}
export interface SessionOptions {
    cleanStart?: boolean | 'first';
    expiryMs?: number | 'never';
    store?: SessionStore;
}
export interface WillOptions extends PublishInit {
    topic: string;
    payload: Uint8Array | string;
    delayMs?: number;
}
export interface QueueOptions {
    messagesMax?: number;
    bytesMax?: number;
    whenFull?: 'wait' | 'reject' | 'drop-oldest';
    qos0Offline?: 'reject' | 'drop' | 'queue';
    triesMax?: number;
}
export interface TopicAliasOptions {
    outbound?: 'auto' | 'off';
    inboundMaximum?: number;
}
export interface DeclaredSubscription extends SubscribeInit, EachOptions<Message> {
    filter: string | readonly string[];
    handle(message: Message, client: Client): unknown;
}
export interface ClientOptions {
    clientId?: string;
    protocolVersion?: 5 | 4 | 3;
    transport?: Transport;
    credentials?: Credentials | ((attempt: Attempt) => Awaitable<Credentials>);
    auth?: EnhancedAuth;
    session?: SessionOptions;
    subscriptions?: readonly DeclaredSubscription[];
    subscriptionIdentifiers?: boolean;
    will?: WillOptions;
    keepAliveMs?: number;
    pingWaitMs?: () => number;
    reconnect?: false | ReconnectOptions;
    connectTimeoutMs?: number;
    receiveMaximum?: number;
    maximumPacketSize?: number;
    queue?: QueueOptions;
    requestResponseInformation?: boolean;
    topicAliases?: TopicAliasOptions;
    inflightMax?: number;
    userProperties?: UserProperties;
    use?: readonly Middleware[];
    clock?: Clock;
    random?: Random;
}

// auth/enhanced-auth.d.ts
import type { ConnectPacket } from '@godwit/protocol/internal/client';
import type { Clock } from '@godwit/runtime';
import type { AuthMethod } from './auth-method.ts';
import { Authentication } from './authentication.ts';
export interface EnhancedAuth extends AuthMethod {
    start(clock: Clock, timeoutMs: number, connect: ConnectPacket): Promise<Authentication>;
}
export declare function enhancedAuth(method: AuthMethod): EnhancedAuth;

// auth/auth-method.d.ts
import type { Awaitable } from '../call-options.ts';
export interface AuthExchange {
    first(): Awaitable<Uint8Array | undefined>;
    answer(data: Uint8Array | undefined): Awaitable<Uint8Array | undefined>;
    finish(data: Uint8Array | undefined): Awaitable<void>;
}
export interface AuthMethod {
    readonly method: string;
    begin(): AuthExchange;
}

// auth/authentication.d.ts
import { type AuthPacket, type AuthProperties } from '@godwit/protocol/internal/client';
import type { Clock } from '@godwit/runtime';
import type { Settle } from '../call.ts';
import { MqttError } from '../errors.ts';
import type { ClientStream } from '../network/transport.ts';
import type { AuthMethod } from './auth-method.ts';
export interface AuthenticationHandlers {
    send(packet: AuthPacket): boolean;
    fail(error: unknown): void;
}
export declare class Authentication {
    #private;
    constructor(auth: AuthMethod, clock: Clock, timeoutMs: number);
    begin(): Promise<Uint8Array | undefined>;
    open(handlers: AuthenticationHandlers): void;
    onAuth({ reasonCode, properties }: AuthPacket, isConnected: boolean): void;
    onConnack(properties: AuthProperties | undefined, stream: ClientStream, then: () => void): void;
    reauthenticate(waiter: Settle<void>): void;
    down(error: MqttError): void;
}

// call.d.ts
import type { Clock } from '@godwit/runtime';
import type { CallOptions } from './call-options.ts';
import { MqttError } from './errors.ts';
export interface Settle<T> {
    resolve(value: T): void;
    reject(error: unknown): void;
}
export declare function call<T>({ clock, closeError }: {
    clock: Clock;
    closeError?: MqttError;
}, { signal, timeoutMs }: CallOptions, begin: (settle: Settle<T>) => void, giveUp?: (error: MqttError) => unknown): Promise<T>;
export declare function uncaught(error: unknown): void;
export declare function soon(callback: () => void): void;

// errors.d.ts
export declare const ErrorCode: {
    readonly connectFailed: 'connect-failed';
    readonly connectRefused: 'connect-refused';
    readonly connectionLost: 'connection-lost';
    readonly serverDisconnected: 'server-disconnected';
    readonly keepAliveTimeout: 'keep-alive-timeout';
    readonly protocolError: 'protocol-error';
    readonly authenticationFailed: 'authentication-failed';
    readonly internalError: 'internal-error';
    readonly closed: 'closed';
    readonly aborted: 'aborted';
    readonly timeout: 'timeout';
    readonly notSupported: 'not-supported';
    readonly packetTooLarge: 'packet-too-large';
    readonly queueFull: 'queue-full';
    readonly offline: 'offline';
    readonly dropped: 'dropped';
    readonly storeFailed: 'store-failed';
    readonly expired: 'expired';
    readonly publishRefused: 'publish-refused';
    readonly noResponder: 'no-responder';
    readonly requestFailed: 'request-failed';
    readonly subscribeRefused: 'subscribe-refused';
    readonly handlerFailed: 'handler-failed';
};
export type ErrorCode = (typeof ErrorCode)[keyof typeof ErrorCode];
export interface MqttErrorInit {
    reasonCode?: number;
    reasonString?: string;
    serverReference?: string;
    cause?: unknown;
}
export type Wording = (code: ErrorCode, detail: unknown, reasonCode?: number) => string;
export declare const wording: {
    of: Wording;
};
export declare class MqttError extends Error {
    readonly code: ErrorCode;
    readonly reasonCode: number | undefined;
    readonly reasonString: string | undefined;
    readonly serverReference: string | undefined;
    constructor(code: ErrorCode, detail?: unknown, init?: MqttErrorInit);
    get retryable(): boolean;
}
export type Delivered = 'no' | 'maybe';
export declare class PublishError extends MqttError {
    readonly delivered: Delivered;
    constructor(code: ErrorCode, delivered: Delivered, init?: MqttErrorInit);
    static from(error: MqttError, delivered: Delivered): PublishError;
}
export declare class SubscribeError extends MqttError {
    readonly refused: ReadonlyMap<string, number>;
    constructor(refused: ReadonlyMap<string, number>, reasonString?: string);
}

// client.d.ts
import type { QoS } from '@godwit/protocol/internal/client';
import type { Clock } from '@godwit/runtime';
import type { CallOptions, CloseOptions, PublishCallOptions, PublishInit, PublishResult, SubscribeInit } from './call-options.ts';
import type { MqttError, PublishError } from './errors.ts';
import type { Message } from './message/message.ts';
import type { Subscription } from './message/subscription.ts';
import type { ServerSettings } from './server-settings.ts';
export interface ClientStats {
    readonly queued: number;
    readonly queuedBytes: number;
    readonly inFlight: number;
    readonly unackedInbound: number;
    readonly droppedQoS0: number;
    readonly droppedUnread: number;
    readonly undelivered: number;
    readonly reconnects: number;
}
export interface LostSubscription {
    readonly subscription: Subscription;
    readonly filter: string;
    readonly error: MqttError;
}
export interface Undelivered {
    readonly topic: string;
    readonly payload: Uint8Array;
    readonly qos: QoS;
    readonly error: PublishError;
}
export interface ClientEvents {
    up: ServerSettings;
    down: MqttError | undefined;
    subscriptionlost: LostSubscription;
    unhandled: Message;
    undelivered: Undelivered;
    oversized?: {
        readonly topic: string;
        readonly bytes: number;
    };
    warning?: string;
}
export interface Client extends AsyncDisposable {
    readonly protocolVersion: 5 | 4 | 3;
    readonly state: 'connecting' | 'connected' | 'waiting' | 'closed';
    readonly server: ServerSettings | undefined;
    readonly stats: ClientStats;
    readonly clock?: Clock;
    readonly closed: Promise<MqttError | undefined>;
    ready(options?: CallOptions): Promise<void>;
    reconnect(): void;
    publish(topic: string, payload: Uint8Array | ArrayBuffer | string, options?: PublishInit & PublishCallOptions): Promise<PublishResult>;
    subscribe(filter: string | readonly string[], options?: SubscribeInit & CallOptions): Promise<Subscription>;
    unsubscribe(filter: string | readonly string[], options?: CallOptions): Promise<ReadonlyMap<string, number>>;
    reauthenticate(options?: CallOptions): Promise<void>;
    on<E extends keyof ClientEvents>(type: E, listener: (event: Required<ClientEvents>[E]) => void, options?: {
        signal?: AbortSignal;
        once?: boolean;
    }): () => void;
    close(options?: CloseOptions): Promise<void>;
}

// message/message.d.ts
import { type PublishPacket, type QoS } from '@godwit/protocol/internal/client';
import type { PublishInit, UserProperties } from '../call-options.ts';
import { Receipt } from './receipt.ts';
type PayloadBytes = Uint8Array extends Sliced ? Uint8Array : Uint8Array<AnyBuffer>;
type Sliced = ReturnType<Uint8Array['slice']>;
type AnyBuffer = any;
export declare let receiptOf: (message: Message) => Receipt | null | undefined;
export declare let acknowledgeEarly: (message: Message) => void;
export declare class Message implements Readonly<PublishInit> {
    #private;
    readonly topic: string;
    readonly payload: PayloadBytes;
    readonly qos: QoS;
    readonly retain: boolean;
    readonly dup: boolean;
    readonly payloadFormatIndicator: 0 | 1 | undefined;
    readonly expiryMs: number | undefined;
    readonly contentType: string | undefined;
    readonly responseTopic: string | undefined;
    readonly correlationData: Uint8Array | undefined;
    readonly userProperties: UserProperties;
    constructor(packet: PublishPacket, receipt?: Receipt | null);
    get [Symbol.toStringTag](): string;
    get answered(): boolean;
    get expired(): boolean;
    text(): string;
    json<T = unknown>(): T;
    ack(): void;
    nack(reasonCode: number): void;
    abandon(): void;
}
export {};

// message/receipt.d.ts
import type { AcknowledgementPacket } from '@godwit/protocol/internal/client';
export declare const abandoned = 256;
export interface Holder {
    readonly isIdle: boolean;
    readonly isUnordered?: boolean;
}
export declare class Receipt {
    #private;
    readonly packetId: number;
    readonly qos: 1 | 2;
    reasonCode: number;
    properties: AcknowledgementPacket['properties'];
    hasSlot: boolean;
    isSent: boolean;
    isDoubtful: boolean;
    isOnlyCopy: boolean;
    isRepeat: boolean;
    isQueued: boolean;
    holder: Holder | undefined;
    copies: number;
    inner: Receipt | undefined;
    constructor(packetId: number, qos: 1 | 2, onAnswered: (receipt: Receipt) => void);
    get isAnswered(): boolean;
    share(): this;
    heldBy(holder: Holder): void;
    answer(reasonCode: number): void;
}

// message/subscription.d.ts
import type { QoS } from '@godwit/protocol/internal/client';
import type { CallOptions, EachOptions, UserProperties } from '../call-options.ts';
import type { Message } from './message.ts';
export interface Subscription extends AsyncIterable<Message, undefined>, AsyncDisposable {
    readonly granted: ReadonlyMap<string, QoS>;
    readonly refused: ReadonlyMap<string, number>;
    readonly suspended?: ReadonlySet<string>;
    readonly grantedProperties?: UserProperties;
    readonly dropped: number;
    each(handle: (message: Message) => unknown, options?: EachOptions<Message>): Promise<void>;
    [Symbol.asyncIterator](): AsyncIterableIterator<Message, undefined>;
    toReadable(): ReadableStream<Message>;
    unsubscribe(options?: CallOptions): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}

// server-settings.d.ts
import type { ConnackPacket, ConnectPacket, QoS, SubscribePacket, UnsubscribePacket } from '@godwit/protocol/internal/client';
import { MqttError } from './errors.ts';
export interface ServerSettings {
    readonly sessionPresent: boolean;
    readonly clientId: string;
    readonly keepAliveMs: number;
    readonly sessionExpiryMs: number;
    readonly receiveMaximum: number;
    readonly maximumPacketSize: number;
    readonly maximumQoS: QoS;
    readonly topicAliasMaximum: number;
    readonly retainAvailable: boolean;
    readonly wildcardSubscriptionAvailable: boolean;
    readonly subscriptionIdentifierAvailable: boolean;
    readonly sharedSubscriptionAvailable: boolean;
    readonly connack: Readonly<ConnackPacket>;
}
export declare function serverSettings(connect: ConnectPacket, connack: ConnackPacket): ServerSettings;
export declare function supportedBy(server: ServerSettings, packet: SubscribePacket | UnsubscribePacket): SubscribePacket | UnsubscribePacket;
export declare function notSupported(what: string): MqttError;

// journal/journal.d.ts
import type { ConnectPacket } from '@godwit/protocol/internal/client';
import type { Clock } from '@godwit/runtime';
import type { MqttError } from '../errors.ts';
import type { Publication } from './publication.ts';
export interface StoredSession {
    readonly isKnown: boolean;
    readonly messages: readonly Publication[];
    readonly inbound: readonly number[];
}
export interface Journal {
    add(publication: Publication): void;
    sent(publication: Publication): void;
    received(publication: Publication): void;
    unsent(publication: Publication): void;
    remove(publication: Publication): void;
    remember(packetId: number): void;
    forget(packetId: number): void;
    name(clientId: string): void;
    mayBeToBlame(error: MqttError): boolean;
    whenStored(call: () => void): void;
    close(): Promise<void>;
}
export interface StoreOwner {
    readonly clock: Clock;
    readonly connect: ConnectPacket;
    journal: Journal | undefined;
    resumeAs(clientId: string): void;
}
export interface SessionStore {
    open(session: StoreOwner, onFailure: (error: MqttError) => void): Promise<StoredSession>;
}

// journal/publication.d.ts
import type { AcknowledgementPacket, PublishPacket } from '@godwit/protocol/internal/client';
import type { Timer } from '@godwit/runtime';
import type { PublishResult, Until } from '../call-options.ts';
import type { Line } from '../line.ts';
interface Waiter {
    resolve(result: PublishResult): void;
    reject(error: unknown): void;
}
export declare const success: PublishResult;
export declare class Publication {
    readonly packet: PublishPacket;
    readonly expiresAt: number;
    readonly until: Until;
    waiter: Waiter | undefined;
    wasSent: boolean;
    line: Line<Publication> | undefined;
    previous: Publication | undefined;
    next: Publication | undefined;
    timer: Timer | undefined;
    turn: number;
    isSettled: boolean;
    isAnswered: boolean;
    sequence: number;
    received: AcknowledgementPacket | undefined;
    constructor(packet: PublishPacket, expiresAt: number, until: Until, waiter?: Waiter);
    get size(): number;
    copyInFlight(): Publication;
    answer(): void;
}
export {};

// line.d.ts
export interface Linked<T extends Linked<T>> {
    line: Line<T> | undefined;
    previous: T | undefined;
    next: T | undefined;
}
export declare class Line<T extends Linked<T>> {
    #private;
    size: number;
    peek(): T | undefined;
    add(item: T): void;
    unshift(items: readonly T[]): void;
    delete(item: T): void;
    [Symbol.iterator](): Generator<T, void, undefined>;
}

// middleware/middleware.d.ts
import type { PublishProperties, QoS } from '@godwit/protocol/internal/client';
import type { PublishCallOptions, PublishInit, PublishResult } from '../call-options.ts';
export interface OutboundMessage {
    readonly protocolVersion: 5 | 4 | 3;
    readonly topic: string;
    readonly payload: Uint8Array | string;
    readonly options: Readonly<PublishInit & PublishCallOptions>;
}
export type PublishNext = (message: OutboundMessage) => Promise<PublishResult>;
export interface InboundMessage {
    readonly topic: string;
    readonly qos: QoS;
    readonly retain: boolean;
    readonly dup: boolean;
    payload: Uint8Array;
    properties: Readonly<PublishProperties>;
    finish(reasonCode: number): void;
    onDone(listener: (reasonCode: number) => void): void;
}
export interface Middleware {
    publish?(message: OutboundMessage, next: PublishNext): Promise<PublishResult>;
    receive?(message: InboundMessage, next: () => void): void;
}

// mqttjs/message-id-providers.d.ts
export interface IMessageIdProvider {
    allocate(): number | null;
    getLastAllocated(): number | null;
    register(id: number): boolean;
    deallocate(id: number): void;
    clear(): void;
}
export declare class DefaultMessageIdProvider implements IMessageIdProvider {
    #private;
    allocate(): number;
    getLastAllocated(): number;
    register(_id: number): boolean;
    deallocate(_id: number): void;
    clear(): void;
}
export declare class UniqueMessageIdProvider implements IMessageIdProvider {
    #private;
    allocate(): number | null;
    getLastAllocated(): number | null;
    register(id: number): boolean;
    deallocate(id: number): void;
    clear(): void;
}
export declare function isBuiltInProvider({ constructor: type }: IMessageIdProvider): boolean;

// mqttjs/store.d.ts
import type { QoS } from '@godwit/protocol/internal/client';
import { Emitter, type Listener } from './emitter.ts';
import type { Packet } from './packets/packets.ts';
import type { MqttJsProperties } from './packets/properties.ts';
export interface StoredPacket {
    readonly cmd: string;
    readonly messageId: number;
    readonly topic: string;
    readonly payload: string | Uint8Array;
    readonly qos: QoS;
    readonly retain: boolean;
    readonly dup: boolean;
    readonly properties?: MqttJsProperties;
}
type Done = (error?: Error | null, packet?: StoredPacket) => void;
export interface IStore {
    put(packet: any, done: Done): unknown;
    del(packet: Pick<StoredPacket, 'messageId'>, done: Done): unknown;
    get?(packet: Pick<StoredPacket, 'messageId'>, done: Done): unknown;
    createStream(): {
        on(event: string, listener: Listener): unknown;
    };
    close(done: Done): unknown;
}
export declare class Store implements IStore {
    #private;
    constructor({ clean }?: {
        clean?: boolean;
    });
    put(packet: StoredPacket | Packet, done?: Done): this;
    get({ messageId }: Pick<StoredPacket, 'messageId'>, done: Done): this;
    del(packet: Pick<StoredPacket, 'messageId'>, done: Done): this;
    createStream(): Emitter;
    close(done?: Done): this;
}
export declare function called(act: (done: Done) => void): Promise<void>;
export {};

// mqttjs/transport-options.d.ts
export type Untyped = any;
type Pem = string | Uint8Array;
type Encrypted = ({
    pem: Pem;
} | {
    buf: Pem;
}) & {
    passphrase?: string;
};
export interface ISecureClientOptions {
    ca?: Pem | readonly Pem[];
    cert?: Pem | readonly Pem[];
    key?: Pem | readonly (Pem | Encrypted)[];
    rejectUnauthorized?: boolean;
    ALPNProtocols?: readonly Pem[] | Uint8Array;
    keyPath?: string;
    certPath?: string;
    caPaths?: string | readonly string[];
}
export interface TlsOptions extends ISecureClientOptions {
    passphrase?: string;
    servername?: string;
    minVersion?: 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3';
    maxVersion?: 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3';
    pfx?: Pem | readonly (Pem | Encrypted)[];
    crl?: Pem | readonly Pem[];
    ciphers?: string;
    secureContext?: object;
    checkServerIdentity?(hostname: string, certificate: Untyped): Error | undefined;
}
export interface TransportOptions extends TlsOptions {
    socksProxy?: string;
    wsOptions?: {
        headers?: Readonly<Record<string, Untyped>>;
        agent?: object | boolean;
        [name: string]: Untyped;
    };
}
export {};

// mqttjs/reason-error.d.ts
import { MqttError } from '../errors.ts';
import type { IAckPacket, ISubackPacket } from './packets/packets.ts';
export declare class ErrorWithReasonCode extends Error {
    readonly code: number;
    constructor(message: string, code: number, cause?: MqttError);
}
export declare const refusedPackets: WeakMap<Error, IAckPacket>;
export declare class ErrorWithSubackPacket extends ErrorWithReasonCode {
    readonly packet: ISubackPacket;
    constructor(message: string, packet: ISubackPacket, cause?: MqttError);
}
export declare const ReasonCodes: Readonly<Record<number, string>>;
export declare function returnCodeOf(reasonCode: number): number;
export declare function toMqttJsError(error: Error, protocolVersion: number): Error;
export declare function markReported(error: unknown): unknown;
export declare function reporting<T>(step: () => T): T;
export declare function isPlainEnd({ code, cause }: MqttError): boolean;
export declare function isForCallbackOnly(error: Error): boolean;
