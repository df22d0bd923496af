// indexed-db/index.d.ts
export { indexedDbStore } from './indexed-db-store.ts';

// indexed-db/indexed-db-store.d.ts
import type { SessionStore } from '../journal/journal.ts';
export declare function indexedDbStore(name: string): SessionStore;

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
