/** The API's answers about the server, its clients, users and retained messages. */
import type {
  ClientInfo,
  ClientLimitRule,
  MemoryReport,
  RefusalEntry,
  RetainedInfo,
  RetainedLevel,
  SessionInfo,
} from '@godwit/broker';
import type { UserInfo } from './admin-system.ts';
import type { CertificateInfo, certificateStates } from './certificates.ts';
import type { ConfigValue } from './configuration.ts';
import type { MissingRight } from './explanation.ts';
import type { Scope } from './http/scope.ts';
import type { ShownHolder } from './stats/large-holders.ts';
import type { LimitUse } from './stats/limit-uses.ts';
import type { Sample } from './stats/sampler.ts';

interface OfHome {
  /** Absent unless there are several homes. */
  readonly home?: number;
}

export interface StatusAnswer {
  readonly version: string;
  readonly phase: 'starting' | 'running' | 'closing';
  readonly storage: 'ready' | 'full' | 'stalled' | 'failed' | null;
  readonly uptimeSeconds: number;
  readonly listeners: readonly string[];
  readonly nativeTcp: boolean;
  readonly hasUsers: boolean;
  /** The time of the last verified backup; null if none was found. Absent until a schedule has looked. */
  readonly lastBackupAt?: string | null | undefined;
  /** Whether a second broker stands by on the database. Absent without `storage.url`. */
  readonly standby?: 'present' | 'gone' | 'none' | undefined;
  /** Absent in the answer of an older version. */
  readonly memory?: MemoryReport;
  /** Empty while half of the pool is free, and absent in the answer of an older version. */
  readonly largestHolders?: readonly ShownHolder[];
  /** The number of homes, if there are several. */
  readonly homes?: number;
}

/** The caller of the API. */
export interface MeAnswer {
  readonly name: string;
  readonly scopes: readonly Scope[];
  /** The only tenant that the caller may read; absent if it may read all. */
  readonly mountPoint?: string | undefined;
  /** The listeners' mount points, with `+` for each variable. Only a reader of all tenants gets them. */
  readonly mountPoints?: readonly string[] | undefined;
  /** Null if there is no expiry. */
  readonly expiresAt: string | null;
  readonly clientIdPrefix: string;
  /** A proxy has signed the user in, so only the proxy can sign them out. */
  readonly isProxied?: boolean | undefined;
}

/** A home that is not up has only `home` and `isUp`. */
export interface HomeAnswer {
  readonly home: number;
  readonly isUp: boolean;
  readonly node: string | null;
  readonly shares: number;
  readonly sample: Sample;
  /** Messages that other homes have not confirmed yet. */
  readonly peerBacklog: number;
}

export interface DrainAnswer {
  /** Null for a single broker. */
  readonly node: string | null;
  readonly isDraining: boolean;
  readonly clients: number;
  /** The number of clients that are still to be disconnected. */
  readonly pending: number;
}

export interface MetricAnswer {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  readonly values: readonly {
    readonly labels: Readonly<Record<string, string>>;
    readonly value: number;
  }[];
  readonly histogram: {
    readonly count: number;
    readonly sum: number;
    readonly buckets: readonly { readonly upTo: number; readonly count: number }[];
  } | null;
}

export interface CertificateAnswer extends CertificateInfo, OfHome {
  readonly state: (typeof certificateStates)[number];
}

export interface LimitAnswer extends ConfigValue, LimitUse {
  /** False if the value is 0 and means unlimited. */
  readonly isBound: boolean;
}

export interface ClientLimitAnswer extends ClientLimitRule {
  /** The only tenant in which the rule applies; '' for the clients without one. */
  readonly mountPoint?: string | undefined;
  /** Whether the limits survive a reload and a restart. */
  readonly stored?: boolean;
}

export interface SessionAnswer extends SessionInfo, OfHome {
  /** The certificate of a connected client. Lists leave it out. */
  readonly certificate?: ClientInfo['peerCertificate'];
  /** The end of the connected client's password, if that has been replaced. Lists leave it out. */
  readonly oldPasswordUntilMs?: number | undefined;
}

/** A client's refusals for one cause. */
export interface RefusedAnswer extends Readonly<RefusalEntry>, OfHome {
  /** The rights that the client lacks now; absent if the refusal is not about rights. */
  readonly missing?: readonly MissingRight[] | undefined;
  /** The user was unknown, and has been added since. */
  readonly isUserAdded?: boolean;
}

export interface RetainedSummary extends Omit<RetainedInfo, 'payload'> {
  readonly payloadBytes: number;
}

export interface RetainedPreview extends RetainedSummary {
  /** The beginning of the payload. */
  readonly previewBase64: string;
}

/** A child level in the topic tree. */
export interface TopicLevel extends Omit<RetainedLevel, 'message'> {
  /** The retained message of this exact topic. */
  readonly message: RetainedPreview | null;
  /** The message further down, if there is exactly one. */
  readonly only?: RetainedPreview | null;
}

/** A stored user, or one from a password file. */
export interface UserAnswer extends UserInfo {
  readonly rules?: readonly Readonly<Record<string, unknown>>[];
  /** Present in a list that was asked for it. */
  readonly access?: {
    readonly isBanned: boolean;
    /** Some way of signing in under this name has other rights. */
    readonly differsByLogin?: boolean;
    readonly isRestricted: boolean;
    readonly actions: readonly string[];
    readonly topics: Readonly<Record<string, readonly string[]>>;
  };
}
