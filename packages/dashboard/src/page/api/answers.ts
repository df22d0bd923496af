/** What the HTTP API answers; docs/reference/api.md describes it. */

export interface Page<T> {
  readonly items: readonly T[];
  /** Offset of the next page; null after the last. */
  readonly next: number | null;
  /** In all pages, where the broker has counted them. */
  readonly total?: number;
}

export interface Me {
  readonly name: string;
  readonly scopes: readonly ('metrics' | 'read' | 'write')[];
  /** Null: never. */
  readonly expiresAt: string | null;
  readonly clientIdPrefix: string;
}

export interface Status {
  readonly version: string;
  readonly phase: 'starting' | 'running' | 'closing';
  readonly storage: 'ready' | 'full' | 'stalled' | 'failed' | null;
  readonly uptimeSeconds: number;
  readonly listeners: readonly string[];
  /** Whether the broker looks after users itself. */
  readonly hasUsers: boolean;
}

export interface Session {
  readonly clientId: string;
  readonly isConnected: boolean;
  readonly isDurable: boolean;
  /** Null: for ever. */
  readonly expirySeconds: number | null;
  readonly subscriptions: number;
  readonly queuedMessages: number;
  readonly queuedBytes: number;
  readonly inflightMessages: number;
  readonly hasWill: boolean;
  readonly connection: Connection | null;
}

/** What is known of a client besides its name. */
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
  /** Null: for ever. */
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
  /** 0: never. */
  readonly expiresAtMs: number;
}

export interface InflightMessage {
  readonly packetId: number;
  readonly state: string;
  /** Null where the client has it already. */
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

/** One second of the broker. */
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
  /** Empty where it is not known. */
  readonly publisher: string;
  /** 0: never. */
  readonly expiresAtMs: number;
  /** 0: before the last start of the server. */
  readonly setAtSeconds: number;
}

/** A name below a topic. */
export interface TopicLevel {
  readonly name: string;
  /** Of this very topic. */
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
  /** It can take a message now. */
  readonly isReady: boolean;
  readonly queuedMessages: number;
  readonly inflightMessages: number;
}

/** Of the authenticator `store`. */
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
  /** With the rule that decides, if one does. */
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
  /** Where it stands, as `godwit.toml:12`; null for a default. */
  readonly source: string | null;
  /** Whether a running server takes over another value. */
  readonly isLive: boolean;
  /** May have `code` in it. */
  readonly description: string;
}

/** What reading the configuration again changes. */
export interface ConfigReport {
  /** Where there are some, nothing changes. */
  readonly issues: readonly { readonly place: string; readonly message: string }[];
  readonly changes: readonly {
    readonly key: string;
    readonly before: unknown;
    readonly after: unknown;
    /** False: it takes a restart. */
    readonly isLive: boolean;
  }[];
}

export interface Limit extends ConfigValue {
  /** False where the value is 0 and means that there is none. */
  readonly isBound: boolean;
  /** Null for a bound of one client or packet. */
  readonly used: number | null;
  /** Since the start; null where nothing counts them. */
  readonly hits: number | null;
  /** What counts them: some bounds share one. */
  readonly counter: string | null;
}
