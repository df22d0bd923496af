// node.d.ts
import type { Client } from './client.ts';
import { type ServerUrls } from './connect.ts';
import './explain.ts';
import type { CallOptions } from './call-options.ts';
import { type NodeClientOptions } from './node-transport.ts';
export type { TlsClientOptions } from '@godwit/transport/internal/connect';
export { fileStore } from './file-store/file-store.ts';
export { type Attempt, type AuthExchange, type AuthMethod, type Awaitable, BadJobError, bytes, type CallOptions, type Client, type ClientEvents, type ClientOptions, type ClientStats, type ClientStream, type CloseOptions, type Codec, type Credentials, type DeclaredSubscription, type Delivered, declareResponder, type EachOptions, type EnhancedAuth, ErrorCode, enhancedAuth, fromDotted, type InboundMessage, InvalidPayloadError, type Job, json, type LostSubscription, type Message, type Metrics, type Middleware, MqttError, type MqttErrorInit, metrics, type OnInvalid, type OutboundMessage, type PlacedEntry, type PlacedReader, type PublishCallOptions, PublishError, type PublishInit, type PublishNext, type PublishResult, type QueueOptions, type QueueWorker, type ReadStreamOptions, type ReconnectOptions, RequestError, Requester, type RequesterOptions, type Responder, type RespondFunction, type RespondInit, ResponseError, type RunningJob, readStream, respond, type SchemaIssue, type SchemaResult, type ServerSettings, type ServerUrls, type SessionOptions, type SessionStore, type StandardSchema, type StreamEntry, type StreamReader, type StreamStart, SubscribeError, type SubscribeInit, type Subscription, type TopicAliasOptions, type TopicOptions, type TopicParams, type Transport, type TypedMessage, type TypedSubscribeInit, type TypedSubscription, type TypedTopic, text, toDotted, topic, type Undelivered, type Until, type UserProperties, type WillOptions, type WorkQueueOptions, workQueue, } from './index.ts';
export type { NodeClientOptions } from './node-transport.ts';
export declare function connect(urls: ServerUrls, options?: NodeClientOptions & CallOptions): Promise<Client>;
export declare function createClient(urls: ServerUrls, options?: NodeClientOptions): Client;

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

// connect.d.ts
import type { CallOptions } from './call-options.ts';
import type { Client } from './client.ts';
import type { ClientOptions } from './options/options.ts';
export type ServerUrls = string | URL | readonly (string | URL)[];
export declare function connect(urls: ServerUrls, options?: ClientOptions & CallOptions): Promise<Client>;
export declare function createClient(urls: ServerUrls, options?: ClientOptions): Client;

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

// network/transport.d.ts
import type { ByteStream } from '@godwit/transport';
export type ClientStream = Pick<ByteStream, 'open' | 'write' | 'end' | 'destroy'> & Partial<Pick<ByteStream, 'pause' | 'resume'>>;
export type Transport = (url: URL, options: {
    signal: AbortSignal;
}) => Promise<ClientStream>;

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

// node-transport.d.ts
import { type TlsClientOptions } from '@godwit/transport/internal/connect';
import type { ServerUrls } from './connect.ts';
import type { Transport } from './network/transport.ts';
import type { ClientOptions } from './options/options.ts';
export interface NodeClientOptions extends ClientOptions {
    tls?: TlsClientOptions;
    headers?: Readonly<Record<string, string>>;
    proxy?: string | URL;
    localAddress?: string;
}
export declare function nodeTransport(urls: ServerUrls, options: NodeClientOptions, wsOptions?: object): Transport;

// file-store/file-store.d.ts
import type { SessionStore } from '../journal/journal.ts';
export declare function fileStore(directory: string): SessionStore;

// index.d.ts
import './sentences.ts';
export type { AuthExchange, AuthMethod } from './auth/auth-method.ts';
export { type EnhancedAuth, enhancedAuth } from './auth/enhanced-auth.ts';
export type { Awaitable, CallOptions, CloseOptions, EachOptions, PublishCallOptions, PublishInit, PublishResult, SubscribeInit, Until, UserProperties, } from './call-options.ts';
export type { Client, ClientEvents, ClientStats, LostSubscription, Undelivered, } from './client.ts';
export { bytes, type Codec, json, text } from './codec/codec.ts';
export { connect, createClient, type ServerUrls } from './connect.ts';
export { type Delivered, ErrorCode, MqttError, type MqttErrorInit, PublishError, SubscribeError, } from './errors.ts';
export type { SessionStore } from './journal/journal.ts';
export type { Message } from './message/message.ts';
export type { Subscription } from './message/subscription.ts';
export { type Metrics, metrics } from './middleware/metrics.ts';
export type { InboundMessage, Middleware, OutboundMessage, PublishNext, } from './middleware/middleware.ts';
export type { ClientStream, Transport } from './network/transport.ts';
export type { Attempt, ClientOptions, Credentials, DeclaredSubscription, QueueOptions, ReconnectOptions, SessionOptions, TopicAliasOptions, WillOptions, } from './options/options.ts';
export { RequestError, ResponseError } from './request/request-error.ts';
export { Requester, type RequesterOptions } from './request/requester.ts';
export { declareResponder, type Responder, type RespondFunction, type RespondInit, respond, } from './request/responder.ts';
export type { ServerSettings } from './server-settings.ts';
export { type PlacedEntry, type PlacedReader, type ReadStreamOptions, readStream, type StreamEntry, type StreamReader, type StreamStart, } from './streams/read-stream.ts';
export { BadJobError, type Job, type QueueWorker, type RunningJob, type WorkQueueOptions, workQueue, } from './streams/work-queue.ts';
export { fromDotted, toDotted } from './topic/dotted.ts';
export { InvalidPayloadError } from './topic/invalid-payload-error.ts';
export type { SchemaIssue, SchemaResult, StandardSchema } from './topic/standard-schema.ts';
export type { TopicParams } from './topic/topic-template.ts';
export type { TypedSubscription } from './topic/typed-subscription.ts';
export { type OnInvalid, type TopicOptions, type TypedMessage, type TypedSubscribeInit, type TypedTopic, topic, } from './topic/typed-topic.ts';

// codec/codec.d.ts
export interface Codec<T = unknown> {
    readonly contentType?: string;
    readonly isText?: boolean;
    encode(value: T): Uint8Array | string;
    decode(bytes: Uint8Array): T;
}
export declare function json<T = unknown>(): Codec<T>;
export declare function text(): Codec<string>;
export declare function bytes(): Codec<Uint8Array>;

// middleware/metrics.d.ts
import type { Middleware } from './middleware.ts';
export interface Metrics extends Middleware {
    readonly published: readonly [number, number, number];
    readonly publishFailures: number;
    readonly publishing: number;
    readonly publishedBytes: number;
    readonly received: readonly [number, number, number];
    readonly receivedBytes: number;
    readonly refused: number;
    text(prefix?: string): string;
}
export declare function metrics(): Metrics;

// request/request-error.d.ts
import type { UserProperties } from '../call-options.ts';
import { MqttError } from '../errors.ts';
import type { Message } from '../message/message.ts';
export declare const failureProperties: UserProperties;
export declare function isFailure({ userProperties }: Message): boolean;
export declare class ResponseError extends Error {
    constructor(message: string, options?: ErrorOptions);
}
export declare class RequestError extends MqttError {
    readonly response: Message;
    constructor(response: Message);
}

// request/requester.d.ts
import { type Clock, type Random } from '@godwit/runtime';
import type { CallOptions, PublishInit } from '../call-options.ts';
import type { Client } from '../client.ts';
import type { Message } from '../message/message.ts';
export interface RequesterOptions {
    responseTopic?: string;
    outstandingMax?: number;
    timeoutMs?: number;
    clock?: Clock;
    random?: Random;
}
export declare class Requester implements AsyncDisposable {
    #private;
    late: number;
    constructor(client: Client, options?: RequesterOptions);
    get [Symbol.toStringTag](): string;
    request(topic: string, payload: Uint8Array | string, options?: PublishInit & CallOptions): Promise<Message>;
    close(): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}

// request/responder.d.ts
import type { Awaitable, CallOptions, SubscribeInit } from '../call-options.ts';
import type { Client } from '../client.ts';
import type { Message } from '../message/message.ts';
import type { Subscription } from '../message/subscription.ts';
import type { DeclaredSubscription } from '../options/options.ts';
export interface RespondInit extends Omit<SubscribeInit, 'ack'> {
    concurrency?: number;
    responsePrefix?: string;
    onError?(error: unknown, request: Message): void;
}
export type RespondFunction = (request: Message) => Awaitable<Uint8Array | string>;
export declare function respond(client: Client, filter: string | readonly string[], answer: RespondFunction, options?: RespondInit & CallOptions): Promise<Responder>;
export declare function declareResponder(filter: string | readonly string[], answer: (request: Message, client: Client) => Awaitable<Uint8Array | string>, { onError, responsePrefix, ...init }?: RespondInit): DeclaredSubscription;
export declare class Responder implements AsyncDisposable {
    #private;
    answered: number;
    failed: number;
    ignored: number;
    expired: number;
    constructor(client: Client, subscription: Subscription, answer: RespondFunction, { concurrency, ...init }: RespondInit);
    get closed(): Promise<unknown>;
    get [Symbol.toStringTag](): string;
    [Symbol.asyncDispose](): Promise<void>;
}

// streams/read-stream.d.ts
import type { CallOptions } from '../call-options.ts';
import type { Client } from '../client.ts';
import { type Codec } from '../codec/codec.ts';
import type { Message } from '../message/message.ts';
export type StreamStart = 'earliest' | 'latest' | `-${number}${'s' | 'm' | 'h' | 'd'}` | Date | {
    readonly offset: number;
}
 | {
    readonly position: string;
};
export interface ReadStreamOptions<T> extends CallOptions {
    from?: StreamStart;
    until?: 'now';
    lastValues?: boolean;
    filter?: string;
    codec?: Codec<T>;
}
export interface StreamEntry<T> {
    readonly topic: string;
    readonly value: T;
    readonly offset: number;
    readonly time: Date;
    readonly skipped: number;
    readonly isReset?: boolean;
    readonly position?: string;
    readonly message: Message;
}
export interface StreamReader<T> extends AsyncIterable<StreamEntry<T>>, AsyncDisposable {
    readonly position?: string;
    readonly skipped?: number;
    readonly isReset?: boolean;
    unsubscribe(options?: CallOptions): Promise<void>;
}
export type PlacedEntry<T> = Required<StreamEntry<T>>;
export type PlacedReader<T> = AsyncIterable<PlacedEntry<T>> & Required<StreamReader<T>>;
export declare function readStream<T = Message['payload']>(client: Client, name: string, options?: ReadStreamOptions<T>): Promise<PlacedReader<T>>;

// streams/work-queue.d.ts
import type { Awaitable, CallOptions } from '../call-options.ts';
import type { Client } from '../client.ts';
import { type Codec } from '../codec/codec.ts';
import { type Message } from '../message/message.ts';
export interface Job<T> {
    readonly topic: string;
    readonly value: T;
    readonly attempt: number;
    readonly message: Message;
    readonly signal?: AbortSignal;
}
export type RunningJob<T> = Required<Job<T>>;
export declare class BadJobError extends Error {
    name: string;
}
export interface WorkQueueOptions<T> extends CallOptions {
    codec?: Codec<T>;
    concurrency?: number;
    onError?(error: unknown, message: Message): void;
}
export interface QueueWorker extends AsyncDisposable {
    readonly closed: Promise<unknown>;
    stop(options?: CallOptions): Promise<void>;
}
export declare function workQueue<T = Message['payload']>(client: Client, name: string, handle: (job: RunningJob<T>) => Awaitable<unknown>, { codec, concurrency, onError, ...call }?: WorkQueueOptions<T>): Promise<QueueWorker>;

// topic/dotted.d.ts
export declare function fromDotted(dotted: string): string;
export declare function toDotted(topic: string): string;

// topic/invalid-payload-error.d.ts
import type { SchemaIssue } from './standard-schema.ts';
export declare class InvalidPayloadError extends Error {
    readonly topic: string;
    readonly issues: readonly SchemaIssue[];
    constructor(topic: string, issues: readonly SchemaIssue[], init?: {
        cause: unknown;
    });
}

// topic/standard-schema.d.ts
export interface StandardSchema<I = unknown, O = I> {
    readonly '~standard': {
        readonly version: 1;
        readonly vendor: string;
        validate(value: unknown): SchemaResult<O> | Promise<SchemaResult<O>>;
        readonly types?: {
            readonly input: I;
            readonly output: O;
        } | undefined;
    };
}
export type SchemaResult<O> = {
    readonly value: O;
    readonly issues?: undefined;
} | {
    readonly issues: readonly SchemaIssue[];
};
export interface SchemaIssue {
    readonly message: string;
    readonly path?: readonly (PropertyKey | {
        readonly key: PropertyKey;
    })[] | undefined;
}

// topic/topic-template.d.ts
type Levels<T extends string> = T extends `${infer Level}/${infer Rest}` ? Level | Levels<Rest> : T;
type NameOf<Level> = Level extends `{${infer Name}}` ? Name : never;
export type TopicParams<T extends string> = string extends T ? Record<string, string> : {
    [Name in NameOf<Levels<T>>]: string;
};
export declare class TopicTemplate {
    #private;
    constructor(template: string);
    name(params: Readonly<Record<string, string | undefined>>): string;
    filter(params: Readonly<Record<string, string | undefined>>): string;
    params(topic: string): Record<string, string>;
}
export {};

// topic/typed-subscription.d.ts
import type { QoS } from '@godwit/protocol/internal/client';
import type { CallOptions, EachOptions } from '../call-options.ts';
import type { Message } from '../message/message.ts';
import type { Subscription } from '../message/subscription.ts';
import { InvalidPayloadError } from './invalid-payload-error.ts';
export declare class TypedSubscription<M> implements AsyncIterable<M>, AsyncDisposable {
    #private;
    invalid: number;
    constructor(subscription: Subscription, read: (message: Message) => Promise<M>, refuse: (error: InvalidPayloadError, message: Message) => void);
    get [Symbol.toStringTag](): string;
    get granted(): ReadonlyMap<string, QoS>;
    get dropped(): number;
    each(handle: (typed: M) => unknown, options?: EachOptions<Message>): Promise<void>;
    [Symbol.asyncIterator](): AsyncIterableIterator<M, undefined>;
    toReadable(): ReadableStream<M>;
    unsubscribe(options?: CallOptions): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}

// topic/typed-topic.d.ts
import type { CallOptions, EachOptions, PublishCallOptions, PublishInit, PublishResult, SubscribeInit } from '../call-options.ts';
import type { Client } from '../client.ts';
import type { Codec } from '../codec/codec.ts';
import type { Message } from '../message/message.ts';
import type { DeclaredSubscription } from '../options/options.ts';
import { InvalidPayloadError } from './invalid-payload-error.ts';
import type { StandardSchema } from './standard-schema.ts';
import { type TopicParams } from './topic-template.ts';
import { TypedSubscription } from './typed-subscription.ts';
export interface TopicOptions<C, S> extends PublishInit {
    codec: C;
    schema?: S;
}
export interface TypedSubscribeInit extends SubscribeInit {
    onInvalid?: OnInvalid | ((error: InvalidPayloadError, message: Message) => OnInvalid);
}
export type OnInvalid = 'nack' | 'skip';
export interface TypedMessage<P, O> {
    readonly params: P;
    readonly value: O;
    readonly message: Message;
}
type InputOf<C, S> = S extends StandardSchema<infer I, infer _> ? I : C extends Codec<infer V> ? V : never;
type OutputOf<C, S> = S extends StandardSchema<infer _, infer O> ? O : C extends Codec<infer V> ? V : never;
export declare function topic<const T extends string, C extends Codec<any>, S extends StandardSchema<any, any> | undefined = undefined>(template: T, options: TopicOptions<C, S>): TypedTopic<TopicParams<T>, InputOf<C, S>, OutputOf<C, S>>;
export declare class TypedTopic<P extends Readonly<Record<string, string>>, I, O> {
    #private;
    constructor(template: string, options: TopicOptions<Codec, StandardSchema | undefined>);
    get [Symbol.toStringTag](): string;
    name(params: P): string;
    filter(params?: Partial<P>): string;
    publish(client: Client, params: P, value: I, options?: PublishInit & PublishCallOptions): Promise<PublishResult>;
    subscribe(client: Client, params?: Partial<P>, options?: TypedSubscribeInit & CallOptions): Promise<TypedSubscription<TypedMessage<P, O>>>;
    declare(params: Partial<P>, handle: (typed: TypedMessage<P, O>, client: Client) => unknown, { onInvalid, ...init }?: TypedSubscribeInit & EachOptions<Message>): DeclaredSubscription;
}
export {};
