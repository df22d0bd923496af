/**
 * The contract between a running flow and the broker's thread. All arguments and results can be
 * cloned, so the calls work across threads and, in tests, directly.
 */
import type { MessageInit, PublishedDurably } from '@godwit/broker';
import type {
  Backlog,
  BatchBounds,
  LocalValue,
  Located,
  Position,
  RemoteSettings,
  Role,
} from '@godwit/remotes';
import type { FlowSettings } from '../config/settings.ts';
import type { BirthSource, DecodeProgress } from '../decode/decoder.ts';
import type { TimedBatch } from './queued-message.ts';

/** Everything that one run of a flow needs to know. A change of it starts a new run. */
export interface FlowJob {
  readonly flow: FlowSettings;
  /** Null for this broker. */
  readonly source: RemoteSettings | null;
  /** Null for this broker. */
  readonly target: RemoteSettings | null;
  readonly brokerId: string;
  /** Set for a flow's part on another home than the first. It has its own position at the target. */
  readonly home?: string | undefined;
  /** The broker's name as a site, which tells apart the gateways that were cloned from one disk. */
  readonly siteName?: string | undefined;
  /** Changes with the flow's `.proto` files. */
  readonly protoDigest?: string | undefined;
  /** Another flow writes to the remote that this one reads from. */
  readonly hasWayBack: boolean;
  /** The flows from this broker that write to the topics which this one reads at its remote. */
  readonly uploads?: readonly { readonly name: string; readonly filter: string }[];
  /** A flow to this broker reads the topics which this one writes at its remote. */
  readonly isReadBack?: boolean;
  /** Some flow reads from the remote that this one writes to, with the same client identifier. */
  readonly isTargetRead?: boolean;
  /** For each end at a remote with `bridge`: the filters of all flows that read from that remote. */
  readonly bridgeFilters?: Readonly<Record<Role, readonly string[] | undefined>>;
  /** For each end at an MQTT remote: some flow sends with QoS 2 on its connection. */
  readonly sendsQos2?: Readonly<Record<Role, boolean>>;
  /** The flow goes from remote to remote, and no chain of flows leads back to its source. */
  readonly isOneWay?: boolean;
  /** The flow may run on the broker's thread. */
  readonly needsNoThread?: boolean;
  /** The reason for each end that must not connect, because another end has its client identifier. */
  readonly conflicts?: Readonly<Partial<Record<Role, string>>>;
}

/** Messages by what became of them. */
export type FlowCounts = Record<'done' | 'filtered' | 'dead' | 'dropped' | 'loop', number>;

export interface DeadLetter {
  /** The message's number in the flow's queue. */
  readonly number: number;
  /** The number that the message had when it was first queued. */
  readonly origin: number;
  /** The wall time at which the message first arrived. */
  readonly timeMs: number;
  /** The digest of the message's key. */
  readonly key: string;
  /** The digests of further keys, if `each` has made records that replace values. */
  readonly moreKeys?: readonly string[] | undefined;
  readonly reason: string;
  readonly packet: Uint8Array;
}

/** For a key with dead letters: the origin of its newest letter, and of a message written since. */
export interface KeyHistory {
  dead: number;
  written: number;
}

/** Where a new connection to the target starts. */
export interface Start {
  readonly epoch: string;
  /** Counts the connections of this run. */
  readonly connection: number;
  readonly isIdle: boolean;
  /** The number of the newest message. */
  readonly lastNumber: number;
  /** An operator has resumed the flow after it paused itself, so its first batch must move on. */
  readonly isResumed: boolean;
  /** The numbers of waiting messages that are dead letters already. */
  readonly deadLetterNumbers: ReadonlySet<number>;
  readonly histories: Map<string, KeyHistory>;
}

export interface Outage {
  /** A person has to act. */
  readonly isFailure: boolean;
  readonly message: string;
  readonly retryInMs: number;
  /** A streak of refusals has paused the flow until a message succeeds. */
  readonly isPaused?: boolean;
  /** The message that the flow is stuck at, as the dead letter that it would make. */
  readonly stuck?: DeadLetter | undefined;
}

export interface FlowPort extends BirthSource {
  /** Goes back to the first message that is not done. @param stored absent if the target keeps none */
  rewind(stored: Position | null | undefined): Promise<Start>;
  /** Waits for messages. Null after a later `rewind` or the end of the run. */
  read(messagesMax: number, bytesMax: number): Promise<TimedBatch | null>;
  /** Waits until a bound is reached, then reads up to the bounds. Empty where `read` gives null. */
  collect(bounds: BatchBounds): Promise<TimedBatch[]>;
  /**
   * The position of the waiting message with this id, or else of the last one that is done.
   * @param isLive the centre has got the id since its start
   */
  locate(siteId: number, isLive?: boolean): Promise<Located>;
  /** Notes the id of a centre's newest message, and the number of its newest retained one. */
  noteAccepted(siteId: number, retainedNumber: number): Promise<void>;
  /** With `sendRetained`: has the retained messages queued, and does not wait for that. */
  queueRetained(): Promise<void>;
  /**
   * The flow's own backlog, and then those of `FlowJob.uploads`.
   * @returns null unless the flow copies retained values unchanged from an MQTT 5 broker to this one
   */
  backlogs(): Promise<readonly Backlog[] | null>;
  /** The retained values on the topics that such a flow writes; up to 100,000. */
  localValues(): Promise<readonly LocalValue[]>;
  /** Those values and deletions that clients have made here, and that an upload can send to its centre again. */
  ownWrites(): Promise<readonly LocalValue[]>;
  /** Queues some of those in their uploads, which send them if they are newer than the centre's. */
  offerOwnWrites(topics: readonly string[]): Promise<void>;
  /** Tells this broker's Sparkplug nodes that the hosts behind the flow's source are offline. */
  queueHostDeaths(): Promise<void>;
  /** `GROUP/NODE` of each Sparkplug node that the flow reads and the broker has a certificate of. */
  certifiedNodes(): Promise<string[]>;
  /** Stores dead letters durably. */
  bury(letters: readonly DeadLetter[]): Promise<void>;
  /** Releases the messages up to `upTo`. @param written new values of `KeyHistory.written` */
  done(
    upTo: number,
    counts: Partial<FlowCounts>,
    written: [string, number][],
    progress?: DecodeProgress & Pick<Start, 'connection'>,
  ): Promise<void>;
  /** Publishes and counts commands that ask Sparkplug nodes for a new birth. */
  askForBirths(commands: readonly MessageInit[]): Promise<void>;
  /** Queues messages durably, or as a bridge keeps them. Resolves with how many there was room for. */
  add(messages: readonly MessageInit[]): Promise<number>;
  publish(messages: readonly MessageInit[]): Promise<PublishedDurably>;
  /** The place that the flow read from before, if it was another one at the same remote. */
  previousPlace(): Promise<string | undefined>;
  /** Whether the flow has never read from a remote with this data. */
  isFirstRead(): Promise<boolean>;
  /** The time of the last `noteUnreadSince`, if that was about the same source. */
  unreadSince(source: string): Promise<number | undefined>;
  /** Notes that the source's earlier records are read or skipped. Unless `saves`, a later save stores that. */
  noteUnreadSince(source: string, timeMs: number, saves: boolean): Promise<void>;
  /** Tells how one end of the flow is; null: it works. */
  report(role: Role, outage: Outage | null): Promise<void>;
  /** Shows the message of a request that has long had no answer; null: there is none any more. */
  reportUnanswered(letter: DeadLetter | null): Promise<void>;
  countDropped(count: number): Promise<void>;
  /** Counts rows that were left out because the table has their key. */
  countSkipped(count: number): Promise<void>;
}

/**
 * Runs a flow until `stop` aborts. Resolves when its connections are closed; a write in flight gets
 * 5 s. Rejects if the run broke down.
 */
export type FlowRunner = (job: FlowJob, port: FlowPort, stop: AbortSignal) => Promise<void>;
