// node.d.ts
import type { Client } from './client.ts';
import { type ServerUrls } from './connect.ts';
import './explain.ts';
import type { CallOptions } from './call-options.ts';
import { type NodeClientOptions } from './node-transport.ts';
export type { TlsClientOptions } from '@godwit/transport/connect';
export { fileStore } from './file-store/file-store.ts';
export type { NodeClientOptions } from './node-transport.ts';
export declare function connect(urls: ServerUrls, options?: NodeClientOptions & CallOptions): Promise<Client>;
export declare function createClient(urls: ServerUrls, options?: NodeClientOptions): Client;

// client.d.ts
import type { QoS } from '@godwit/protocol/client';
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
}
export interface Client extends AsyncDisposable {
    readonly protocolVersion: 5 | 4 | 3;
    readonly state: 'connecting' | 'connected' | 'waiting' | 'closed';
    readonly server: ServerSettings | undefined;
    readonly stats: ClientStats;
    readonly clock?: Clock;
    readonly closed: Promise<MqttError | undefined>;
    ready(options?: CallOptions): Promise<void>;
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
import type { QoS, UserProperty } from '@godwit/protocol/client';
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
    onError?(error: unknown, message: M): 'ack' | 'nack' | 'abandon' | 'stop';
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
import { type PublishPacket, type QoS } from '@godwit/protocol/client';
import type { PublishInit, UserProperties } from '../call-options.ts';
import { type Receipt } from './receipt.ts';
export declare let receiptOf: (message: Message) => Receipt | null | undefined;
export declare class Message implements Readonly<PublishInit> {
    #private;
    readonly topic: string;
    readonly payload: Uint8Array;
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
    get answered(): boolean;
    text(): string;
    json<T = unknown>(): T;
    ack(): void;
    nack(reasonCode: number): void;
    abandon(): void;
}

// message/receipt.d.ts
import type { AcknowledgementPacket } from '@godwit/protocol/client';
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
import type { QoS } from '@godwit/protocol/client';
import type { Awaitable, CallOptions, EachOptions } from '../call-options.ts';
import type { Message } from './message.ts';
export interface Subscription extends AsyncIterable<Message, undefined>, AsyncDisposable {
    readonly granted: ReadonlyMap<string, QoS>;
    readonly refused: ReadonlyMap<string, number>;
    readonly dropped: number;
    each(handle: (message: Message) => Awaitable<void>, options?: EachOptions<Message>): Promise<void>;
    [Symbol.asyncIterator](): AsyncIterableIterator<Message, undefined>;
    toReadable(): ReadableStream<Message>;
    unsubscribe(options?: CallOptions): Promise<void>;
    [Symbol.asyncDispose](): Promise<void>;
}

// server-settings.d.ts
import type { ConnackPacket, ConnectPacket, QoS, SubscribePacket, UnsubscribePacket } from '@godwit/protocol/client';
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
import type { Awaitable, PublishInit, UserProperties } from '../call-options.ts';
import type { MqttError } from '../errors.ts';
import type { SessionStore } from '../journal/journal.ts';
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
export interface ClientOptions {
    clientId?: string;
    protocolVersion?: 5 | 4 | 3;
    transport?: Transport;
    credentials?: Credentials | ((attempt: Attempt) => Awaitable<Credentials>);
    auth?: EnhancedAuth;
    session?: SessionOptions;
    will?: WillOptions;
    keepAliveMs?: number;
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
import type { ConnectPacket } from '@godwit/protocol/client';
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
import { type AuthPacket, type AuthProperties } from '@godwit/protocol/client';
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
import type { ConnectPacket } from '@godwit/protocol/client';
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
import type { AcknowledgementPacket, PublishPacket } from '@godwit/protocol/client';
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
export declare class Line<T> extends Set<T> {
    #private;
    peek(): T | undefined;
    delete(item: T): boolean;
    unshift(items: readonly T[]): void;
}

// middleware/middleware.d.ts
import type { PublishProperties, QoS } from '@godwit/protocol/client';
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
import { type TlsClientOptions } from '@godwit/transport/connect';
import type { ServerUrls } from './connect.ts';
import type { Transport } from './network/transport.ts';
import type { ClientOptions } from './options/options.ts';
export interface NodeClientOptions extends ClientOptions {
    tls?: TlsClientOptions;
    headers?: Readonly<Record<string, string>>;
    proxy?: string | URL;
}
export declare function nodeTransport(urls: ServerUrls, options: NodeClientOptions, wsOptions?: object): Transport;

// file-store/file-store.d.ts
import type { SessionStore } from '../journal/journal.ts';
export declare function fileStore(directory: string): SessionStore;
