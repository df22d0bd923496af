/**
 * The contract between a flow and a kind of remote. A target or source does not wait for a remote
 * that is down. After an error that is not `refused`, the flow closes it and opens another.
 */
import type { PublishProperties, QoS } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';
import type { ByteStream } from '@godwit/transport';
import type { Library } from './library-ranges.ts';
import type { LinkSpeed } from './link-speed.ts';
import type { ServerWatch } from './server-watch.ts';

/** The configuration of a remote, with its secrets read from their files. */
export interface RemoteConfig {
  /** Servers, tried in turn. They contain no user name and no password. */
  readonly urls: readonly URL[];
  readonly username?: string;
  /** The password; without `username`, a token. */
  readonly password?: string;
  /** Kafka and HTTP: how to get tokens from an OAuth issuer. */
  readonly oauth?: {
    readonly tokenUrl: string;
    readonly clientId: string;
    /** The secret is a JWT that stands for the client (RFC 7523). */
    readonly isAssertion: boolean;
    /** More fields of the token request, including `scope`. */
    readonly parameters: Readonly<Record<string, string>>;
    /** Kafka: SASL extensions. */
    readonly extensions?: Readonly<Record<string, string>>;
    /** The URL of the proxy that leads to the issuer. */
    readonly proxy?: string;
    /** Reads the secret and the issuer's authorities, which may change between two tokens. */
    readFiles(): Promise<{ readonly secret: string; readonly ca?: string }>;
  };
  /** S3 and Kafka: signs in with the AWS credentials of the machine. */
  readonly identity?: 'aws';
  /** Certificates and private key as PEM text. */
  readonly tls?: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  /** MQTT: the start of the client identifier. Kafka: the client id. */
  readonly clientId?: string;
  /** The URL of a SOCKS5 or HTTP proxy: for MQTT, HTTP and S3, and for the STS of `identity`. */
  readonly proxy?: string;
  /** HTTP: headers of every request. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** The keys of a flow that only some kinds of target have. The configuration reference explains them. */
export interface TargetOptions {
  readonly unknownFields?: 'refuse' | 'ignore' | undefined;
  readonly existingRows?: 'refuse' | 'skip' | undefined;
  readonly method?: 'POST' | 'PUT' | 'PATCH' | 'DELETE' | 'GET' | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly batch?: 'none' | 'lines' | 'array' | undefined;
}

/** The short-lived credential of one remote. The first connection creates the cache. */
export interface SharedCredential {
  cache?: { discard(): boolean };
}

/** A retained value of this broker on a topic that a flow fills from a remote. */
export interface LocalValue {
  /** The topic at the remote. */
  readonly topic: string;
  /** The CRC-32 of that topic and the payload. */
  readonly checksum: number;
  /** The value came from the remote; otherwise a client has written it here. */
  readonly isCopy: boolean;
  /** The wall time of the second in which it was set here; 0 if unknown. */
  readonly setAtMs: number;
}

/** How far a flow has come in its queue. */
export interface Backlog {
  readonly lastNumber: number;
  readonly doneUpTo: number;
}

/** The flow that opens a target or source. */
export interface FlowContext {
  readonly name: string;
  /** Identifies the broker's data across restarts: letters and digits. */
  readonly brokerId: string;
  readonly clock: Clock;
  readonly options?: TargetOptions & { readonly decode?: string | undefined };
  /** The speed of the line. Absent: every call has 30 s. */
  readonly line?: LinkSpeed;
  /** Watches the remote's servers. If it is absent, only the timeout of a call notices a dead server. */
  readonly servers?: ServerWatch;
  /** How long a new connection waits for a silent server before it also tries the next. Default: 3 s. */
  readonly nextServerMs?: number | undefined;
  /** The remote's short-lived credential. Absent: each connection fetches its own. */
  readonly credential?: SharedCredential;
  /** MQTT: some flow reads from this remote, so a shared connection must keep its session. */
  readonly hasSource?: boolean;
  /** MQTT: some flow sends with QoS 2 on this end's connection, which must therefore keep its session. */
  readonly sendsQos2?: boolean | undefined;
  /** MQTT: the same object for all flows of a thread. The state of QoS 2 lasts as long as it does. */
  readonly scope?: object;
  /** MQTT: replaces the network in a simulation. */
  readonly dial?: () => ByteStream;
  /** MQTT: the position of the waiting message with this id, or else of the last one that is done. */
  readonly locate?: (siteId: number, isLive?: boolean) => Promise<Located>;
  /** MQTT: reports the id of a centre's newest message, and the number of its newest retained one. */
  readonly onAccepted?: (siteId: number, retainedNumber: number) => Promise<void>;
  /** MQTT: reports that the target has connected anew by itself, perhaps to a restarted remote. */
  readonly onReconnected?: () => void;
  /** MQTT with `bridge`: the filters of all flows that read from this remote. */
  readonly bridgeFilters?: readonly string[] | undefined;
  /** MQTT targets: a flow of this broker reads topics at the remote that this flow writes. */
  readonly isReadBack?: boolean | undefined;
  /** MQTT sources: this broker's side of the retained values. `FlowPort` explains the calls. */
  readonly state?: {
    values(): Promise<readonly LocalValue[]>;
    backlogs(): Promise<readonly Backlog[] | null>;
    ownWrites(): Promise<readonly LocalValue[]>;
    offer(topics: readonly string[]): Promise<void>;
  };
  /** MQTT sources: messages from the time without a connection are not wanted. */
  readonly skipsMissed?: boolean;
  /** MQTT sources: the flow's key `qos`. */
  readonly qos?: QoS | undefined;
  /** How often this end of the flow has failed since it was started. */
  readonly outages?: number;
  /** Sources: the place that this flow last opened at this remote, if it was another one. */
  readonly previousPlace?: string;
  /** Sources: the flow has never read with this data, although the remote may have its session. */
  readonly isFirstRead?: boolean;
  /** Sources with `start=latest`: the record time at which to go on if the remote has lost the position. */
  readonly unreadSinceMs?: number | undefined;
  /** Reports that the connection was lost, even if no call is in progress. */
  readonly onLost?: (error: Error) => void;
  /** Sources: reports messages that came faster than they were read and will not come again. */
  readonly onDropped?: (count: number) => void;
  /** Targets: reports rows that `existingRows = "skip"` has left out of a committed write. */
  readonly onSkipped?: (count: number) => void;
}

export type Role = 'source' | 'target';

/** One kind of remote. Its library is loaded when a target or source is opened. */
export interface RemoteKind {
  /** URL schemes, without the colon. */
  readonly schemes: readonly string[];
  /** The options that a target of this kind reads. */
  readonly targetOptions?: readonly (keyof TargetOptions)[];
  /** The optional libraries that a remote with this URL needs. */
  libraries?(url: URL): readonly Library[];
  /** Checks a URL without I/O: an error message, or null. */
  urlFault?(url: URL): string | null;
  /** Checks a place without I/O: an error message, or null. Each expression is written `{}`. */
  fault(place: string, as: Role): string | null;
  /** Makes the value of an expression safe as part of a place. Absent: it is used as it is. */
  escape?(value: string): string;
  /** Whether user properties, and so the mark that stops loops, survive a trip through `place`. */
  carriesProperties?(url: URL, place: string): boolean;
  /** Whether a record takes the place of the last one with its key. Absent: records are added. */
  replaces?(place: string): boolean;
  /** Connects. Each expression in `place` is written `{}`; records have the complete place. */
  openTarget?(remote: RemoteConfig, place: string, flow: FlowContext): Promise<Target>;
  openSource?(remote: RemoteConfig, place: string, flow: FlowContext): Promise<Source>;
  /** Deletes the session or consumer that a source keeps at the remote. Close the source first. */
  removeSource?(remote: RemoteConfig, place: string, flow: FlowContext): Promise<void>;
}

/** How far a flow has come. */
export interface Position {
  /** Letters, digits and `-`. Changes when the broker's log may have gone back in time. */
  readonly epoch: string;
  /** The number of the delivery: growing, with gaps. */
  readonly number: number;
  /** The latest arrival so far, in milliseconds since 1970. */
  readonly timeMs: number;
}

/** The position that belongs to a centre's last message. */
export interface Located extends Position {
  /** The flow's data may have gone back in time: it lacks that message, or has a backlog from before its start. */
  readonly mayBeBehind?: boolean;
}

/** A message from a remote. */
export interface SourceRecord {
  /** The value of `topic` in expressions. It may be invalid as an MQTT topic. */
  readonly topic: string;
  readonly payload: Uint8Array;
  readonly retain: boolean;
  /** Absent unless the flow has the key `qos`. */
  readonly qos?: QoS | undefined;
  readonly properties: PublishProperties;
  /** The time that a source's remote has stored with the record, in milliseconds since 1970. */
  readonly recordTimeMs?: number | undefined;
  /** A copy of a retained message that the other side lacks, and no new message. */
  readonly isState?: boolean;
}

/** A message for a remote. `topic` is the topic that it was published to. */
export interface FlowRecord extends SourceRecord {
  /** The flow's place, with the values of its expressions. */
  readonly place: string;
  readonly key: string;
  /** The records of one message share its position. */
  readonly position: Position;
  /** Counts the records of one message, from 0. */
  readonly index?: number;
  /** The arrival of the message. Unlike `position.timeMs`, it goes back when the clock does. */
  readonly timeMs?: number;
  /** The arrival of the message in monotonic time. */
  readonly arrivedAtMs?: number;
  /** With `whenOffline`: the record is sent only on a connection that was open by this monotonic time. */
  readonly connectedByMs?: number | undefined;
  /** The monotonic time at which the expiry interval in `properties` ends. */
  readonly expiresAtMs?: number | undefined;
  /** The rule has written the payload as JSON on one line, so a target need not check it. */
  readonly isJson?: boolean;
  /** The fields of the payload that the rule has made of bytes, which JSON has as base64. */
  readonly byteFields?: readonly string[] | undefined;
}

/**
 * What the remote's answer suggests. The flow decides by how other records fare.
 *
 * - `record`: the remote says that the record is wrong.
 * - `repeat`: the remote has the record already, which shows that it works.
 * - `missing`: the remote knows no such address. A proxy also says that while its service restarts.
 * - `either`: the answer fits a bad record as well as a bad target.
 * - `target`: the remote says that it is unavailable.
 */
export type Blame = 'record' | 'repeat' | 'missing' | 'either' | 'target';

/** A record that the remote did not accept. */
export interface Refusal {
  readonly record: FlowRecord;
  /** The remote's own explanation. */
  readonly reason: string;
  /** `record` by default. */
  readonly blames?: Blame;
  /** A record that was sent later has been stored before this one failed. */
  readonly isOvertaken?: boolean;
  /** For `missing`: a record of this write that was sent after the refusal has been stored. */
  readonly isFollowed?: boolean;
  /** The remote closed a working connection on which this record was the only one in flight. */
  readonly isHangUp?: boolean;
}

/** What became of a record that was sent: it was refused, or, without a reason, stored. */
export type Outcome = Refusal | { readonly record: FlowRecord; readonly reason?: undefined };

/**
 * Judges the refused records of a write before it is committed. If it rejects, nothing is stored.
 * A target that stores a write step by step has each step judged, and names its records in `tried`.
 */
export type Review = (refusals: readonly Refusal[], tried?: readonly FlowRecord[]) => Promise<void>;

/**
 * Takes the remaining records of one slow key out of a write, which then ends without them.
 * @param written settles as a write of just these records would
 */
export type Detach = (records: readonly FlowRecord[], written: Promise<readonly Refusal[]>) => void;

/** A batch is written when it reaches one of these bounds. */
export interface BatchBounds {
  readonly messagesMax: number;
  readonly bytesMax: number;
  readonly seconds: number;
}

export interface Target {
  /** Present if the target needs large batches, as files do. */
  readonly batch?: BatchBounds;
  /**
   * While messages arrive in a crowd, writes begin this many milliseconds apart. Present only if the
   * target stores its records, so that no command to a device waits.
   */
  readonly paceMs?: number;
  /** The last position that the remote has stored; null: none yet. Absent: it keeps none. */
  position?(): Promise<Position | null>;
  /**
   * Resolves when the remote has stored all records, except those returned as refused.
   *
   * A target without positions rejects with `PartialWrite` if it knows the outcome of some records
   * and others may be worth another try. Given `detach`, it may pass it the records of slow keys, and
   * must then accept further writes of other keys while it sends those records.
   *
   * A target with positions returns no refusals: it stores all or nothing, and rejects with
   * `refused`. Given `review`, it may instead pass it the refused records and store the others.
   * It stores nothing unless its position equals `after`, and it accepts a second call
   * while the first is in progress.
   *
   * @param records may be empty
   * @param upTo the new position; past the last record if later messages were filtered out
   * @throws RemoteError, also when the remote has not answered in time
   */
  write(
    records: readonly FlowRecord[],
    after: Position | null,
    upTo: Position,
    review?: Review,
    detach?: Detach,
  ): Promise<readonly Refusal[]>;
  /** The records of the oldest request that waits for its answer. Each request has its own array. */
  oldestRequest?(): readonly FlowRecord[] | undefined;
  /** Drops the connection without waiting for writes in progress. Never rejects. */
  close(): Promise<void>;
}

export interface Source {
  /** Waits for messages; null after `close`. Rejects when the connection is lost. */
  read(): Promise<readonly SourceRecord[] | null>;
  /** Acknowledges the array that the last `read` returned: it is durable in this broker. */
  done(records: readonly SourceRecord[]): Promise<void>;
  /** Leaves the session or consumer at the remote. Never rejects. */
  close(): Promise<void>;
}
