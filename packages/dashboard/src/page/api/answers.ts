/** Response types of the HTTP API; see docs/reference/api.md. */

export interface Page<T> {
  readonly items: readonly T[];
  /** Offset of the next page; null after the last. */
  readonly next: number | null;
  /** Continues the list once; present if the request had a cursor. */
  readonly cursor?: string | null;
  /** The item count across all pages, if the broker counted it. */
  readonly total?: number;
}

export interface Me {
  readonly name: string;
  readonly scopes: readonly ('metrics' | 'read' | 'write')[];
  /** Null if there is no expiry. */
  readonly expiresAt: string | null;
  readonly clientIdPrefix: string;
}

export interface Status {
  readonly version: string;
  readonly phase: 'starting' | 'running' | 'closing';
  readonly storage: 'ready' | 'full' | 'stalled' | 'failed' | null;
  readonly uptimeSeconds: number;
  readonly listeners: readonly string[];
  /** The number of homes, if there are several. */
  readonly homes?: number;
  /** Whether the broker has a user store. */
  readonly hasUsers: boolean;
}

export interface Session {
  /** Absent unless there are several homes. */
  readonly home?: number;
  readonly clientId: string;
  readonly isConnected: boolean;
  readonly isDurable: boolean;
  /** Null if the session never expires. */
  readonly expirySeconds: number | null;
  readonly subscriptions: number;
  readonly queuedMessages: number;
  readonly queuedBytes: number;
  readonly inflightMessages: number;
  readonly hasWill: boolean;
  readonly connection: Connection | null;
}

/** A named value attached to a client. */
export interface Attribute {
  /** As `site` or `preferred.language`. */
  readonly path: string;
  readonly value: string;
  readonly source: 'client' | 'identity' | 'owner';
}

export interface Connection {
  readonly username: string | null;
  readonly protocolVersion: 3 | 4 | 5;
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly connectedSeconds: number;
  readonly silentSeconds: number;
  /** Null if the client may stay silent indefinitely. */
  readonly silentSecondsMax: number | null;
  readonly outboundBytes: number;
  readonly isSlow: boolean;
}

export interface Subscription {
  readonly clientId: string;
  readonly filter: string;
  readonly qos: 0 | 1 | 2;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  readonly identifier: number;
}

export interface QueuedMessage {
  readonly topic: string;
  readonly qos: 0 | 1 | 2;
  readonly payloadBytes: number;
  /** 0 if the message never expires. */
  readonly expiresAtMs: number;
}

export interface InflightMessage {
  readonly packetId: number;
  readonly state: string;
  /** Null if the client has already received the message. */
  readonly message: QueuedMessage | null;
}

export interface AuditEntry {
  readonly time: string;
  readonly who: string;
  readonly address: string;
  readonly method: string;
  readonly path: string;
  readonly status: number;
  readonly details: Readonly<Record<string, unknown>>;
}

export interface Percentiles {
  readonly p50: number;
  readonly p95: number;
  readonly p99: number;
}

/** The broker's statistics for one second. */
export interface Sample {
  readonly atMs: number;
  readonly now: Readonly<Record<'connectionsOpen' | 'sessions' | 'subscriptions', number>>;
  readonly perSecond: Readonly<
    Record<'messagesReceived' | 'messagesSent' | 'bytesReceived' | 'bytesSent', number>
  >;
  /** Milliseconds; null where nothing happened. */
  readonly latencyMs: Readonly<Record<'delivery' | 'storage' | 'connect', Percentiles | null>>;
  readonly loopDelayMs: Percentiles | null;
  /** Bounds that were hit, and how often. */
  readonly bounds: Readonly<Record<string, number>>;
  /** The homes that do not answer, if there are any. */
  readonly missingHomes?: readonly number[];
  /** Null while nobody watches. */
  readonly totals: Readonly<Record<'queuedMessages' | 'inflightMessages', number>> | null;
}

export interface Alarm {
  readonly name: string;
  readonly severity: 'warning' | 'critical';
  readonly message: string;
}

export interface RetainedSummary {
  readonly topic: string;
  readonly qos: 0 | 1 | 2;
  readonly payloadBytes: number;
  /** Empty if the publisher is unknown. */
  readonly publisher: string;
  /** 0 if the message never expires. */
  readonly expiresAtMs: number;
  /** 0 if the message was retained before the server last started. */
  readonly setAtSeconds: number;
}

/** A child level in the topic tree. */
export interface TopicLevel {
  readonly name: string;
  /** The retained message of this exact topic. */
  readonly message: (RetainedSummary & { readonly previewBase64: string }) | null;
  /** Topics further down that have a retained message, counted to 1,000. */
  readonly below: number;
  /** The message further down, if there is exactly one. */
  readonly only?: TopicLevel['message'];
}

/** Clients that share a subscription. */
export interface Group {
  readonly filter: string;
  readonly members: number;
  readonly membersConnected: number;
  readonly load: number;
}

export interface Member {
  readonly clientId: string;
  readonly isConnected: boolean;
  /** Whether the member can take a message now. */
  readonly isReady: boolean;
  readonly queuedMessages: number;
  readonly inflightMessages: number;
}

/** A user of the `store` authenticator. */
export interface User {
  readonly name: string;
  readonly groups: readonly string[];
}

export const banKinds = {
  clientId: 'Client identifier',
  username: 'User name',
  address: 'Address',
} as const;

export interface Ban {
  readonly kind: keyof typeof banKinds;
  readonly value: string;
  /** Wall time; null: never. */
  readonly expiresAtMs: number | null;
  readonly reason: string;
}

export interface Explanation {
  readonly isAllowed: boolean;
  readonly reasonCode: number;
  /** The reason, including the deciding rule if there is one. */
  readonly why: string;
  readonly qosMax: 0 | 1 | 2 | null;
  readonly steps: readonly {
    readonly authenticator: string;
    readonly verdict: 'allow' | 'deny' | 'ignore' | 'error';
    readonly why: string;
  }[];
}

export interface ConfigValue {
  /** As `limits.inflightMax`. */
  readonly key: string;
  readonly value: unknown;
  /** The value's location, such as `godwit.toml:12`; null for a default. */
  readonly source: string | null;
  /** Whether the value can change without a restart. */
  readonly isLive: boolean;
  /** May contain code in backticks. */
  readonly description: string;
}

/** The effect of a configuration reload. */
export interface ConfigReport {
  /** Any issue prevents the whole reload. */
  readonly issues: readonly { readonly place: string; readonly message: string }[];
  readonly changes: readonly {
    readonly key: string;
    readonly before: unknown;
    readonly after: unknown;
    /** False if the change needs a restart. */
    readonly isLive: boolean;
  }[];
}

export interface Limit extends ConfigValue {
  /** False if the value is 0 and means unlimited. */
  readonly isBound: boolean;
  /** Current usage; null for a limit per client or packet. */
  readonly used: number | null;
  /** Hits since startup; null if the limit has no counter. */
  readonly hits: number | null;
  /** Name of the hit counter. Some limits share a counter. */
  readonly counter: string | null;
}
