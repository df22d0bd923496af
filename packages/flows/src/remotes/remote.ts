/**
 * The contract between a flow and a kind of remote. A target or source does not wait for a remote
 * that is down. After an error that is not `refused`, the flow closes it and opens another.
 */
import type { PublishProperties } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';

/** The configuration of a remote, with its secrets read from their files. */
export interface RemoteConfig {
  /** Servers, tried in turn. They contain no user name and no password. */
  readonly urls: readonly URL[];
  readonly username?: string;
  /** The password; without `username`, a token. */
  readonly password?: string;
  /** Certificates and private key as PEM text. */
  readonly tls?: { readonly ca?: string; readonly cert?: string; readonly key?: string };
  /** MQTT: the start of the client identifier. Kafka: the client id. */
  readonly clientId?: string;
}

/** The flow that opens a target or source. */
export interface FlowContext {
  readonly name: string;
  /** Identifies the broker's data across restarts: letters and digits. */
  readonly brokerId: string;
  readonly clock: Clock;
  /** Sources: the place that this flow last opened at this remote, if it was another one. */
  readonly previousPlace?: string;
  /** Reports that the connection was lost, even if no call is in progress. */
  readonly onLost?: (error: Error) => void;
  /** Sources: reports messages that came faster than they were read and will not come again. */
  readonly onDropped?: (count: number) => void;
}

export type Role = 'source' | 'target';

/** One kind of remote. Its library is loaded when a target or source is opened. */
export interface RemoteKind {
  /** URL schemes, without the colon. */
  readonly schemes: readonly string[];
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

/** A message from a remote. */
export interface SourceRecord {
  /** The value of `topic` in expressions. It may be invalid as an MQTT topic. */
  readonly topic: string;
  readonly payload: Uint8Array;
  readonly retain: boolean;
  readonly properties: PublishProperties;
}

/** A message for a remote. `topic` is the topic that it was published to. */
export interface FlowRecord extends SourceRecord {
  /** The flow's place, with the values of its expressions. */
  readonly place: string;
  readonly key: string;
  readonly position: Position;
}

/** A record that the remote will never accept. */
export interface Refusal {
  readonly record: FlowRecord;
  readonly reason: string;
}

/** A batch is written when it reaches one of these bounds. */
export interface BatchBounds {
  readonly messagesMax: number;
  readonly bytesMax: number;
  readonly seconds: number;
}

export interface Target {
  /** Present if the target needs large batches, as files do. */
  readonly batch?: BatchBounds;
  /** The last position that the remote has stored; null: none yet. Absent: it keeps none. */
  position?(): Promise<Position | null>;
  /**
   * Resolves when the remote has stored all records, except those returned as refused.
   *
   * A target with positions returns no refusals: it stores all or nothing, and rejects with
   * `refused`. It stores nothing unless its position equals `after`, and it accepts a second call
   * while the first is in progress.
   *
   * @param records may be empty
   * @param upTo the new position; past the last record if later messages were filtered out
   * @throws RemoteError, also when the remote has not answered for 30 s
   */
  write(
    records: readonly FlowRecord[],
    after: Position | null,
    upTo: Position,
  ): Promise<readonly Refusal[]>;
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
