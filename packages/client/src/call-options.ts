/** Options and results of single calls, such as `publish`. Types only. */
import type { QoS, UserProperty } from '@godwit/protocol/client';

export type Awaitable<T> = T | Promise<T>;

/** In the order sent; a name may recur. */
export type UserProperties = readonly UserProperty[];

/** How long one call may take. When it ends early, the promise rejects; see each call. */
export interface CallOptions {
  /** Aborting it ends the call with code 'aborted'. */
  signal?: AbortSignal;
  /** Milliseconds, 1 to 2^31-1, until the call ends with code 'timeout'. */
  timeoutMs?: number;
}

/** Everything about a message but its topic and payload. */
export interface PublishInit {
  /** Default: 0. */
  qos?: QoS;
  /** The server keeps the message for later subscribers; an empty payload clears it. */
  retain?: boolean;
  /** 1 says that the payload is UTF-8 text. MQTT 5.0 only, as are all below. */
  payloadFormatIndicator?: 0 | 1;
  /** Lifetime in milliseconds, rounded up to seconds. */
  expiryMs?: number;
  contentType?: string;
  responseTopic?: string;
  correlationData?: Uint8Array;
  userProperties?: UserProperties;
}

/** How long one `publish` waits. */
export interface PublishCallOptions extends CallOptions {
  /**
   * When it resolves: 'acked', when the server has taken the message over, or for QoS 0 the
   * transport; 'sent', when the transport has taken it, of any QoS; 'stored', when the session's
   * store has it, of QoS 1 and 2. A message that fails after that raises 'undelivered'.
   * Default: 'acked'.
   */
  until?: Until;
}

export interface SubscribeInit {
  /** Highest QoS that messages are to come with. Default: 0. */
  qos?: QoS;
  /** Share the messages with the other clients of this name, as `$share/NAME/FILTER`. */
  share?: string;
  /** Leave out what this client publishes itself. MQTT 5.0 only, as are the three below. */
  noLocal?: boolean;
  /** Keep the retain flag as the publisher set it. */
  retainAsPublished?: boolean;
  /** Retained messages: 0 send them, 1 only to a new subscription, 2 never. Default: 0. */
  retainHandling?: 0 | 1 | 2;
  /** Sent with SUBSCRIBE. */
  userProperties?: UserProperties;
  /**
   * What the server marks the messages with, for the steps of `use` to see; 1 to 268,435,455.
   * Default: a number of the client's own.
   */
  subscriptionIdentifier?: number;
  /**
   * Who acknowledges messages of QoS 1 and 2. 'auto' (default): asking for the next message does,
   * and `each` when its function has returned. 'manual': only `message.ack()`.
   */
  ack?: 'auto' | 'manual';
  /** Messages of QoS 0 waiting to be iterated, at most; more are dropped. Default: 10,000. */
  qos0MessagesMax?: number;
  /** Their payload bytes, at most. Default: 16 MiB. */
  qos0BytesMax?: number;
  /**
   * What happens at `qos0MessagesMax` or `qos0BytesMax`: 'drop' discards and counts new QoS 0
   * messages; 'pause' stops reading the connection, for all subscriptions, until there is room.
   * Default: 'drop'.
   */
  whenFull?: 'drop' | 'pause';
}

export interface CloseOptions extends CallOptions {
  /** First wait until the server has taken over all that was published. Default: false. */
  drain?: boolean;
  /** Told to the server (5.0); 0x04 has it publish the will. Default: 0x00. */
  reasonCode?: number;
  reasonString?: string;
  /** Replaces the session's `expiryMs`. */
  sessionExpiryMs?: number | 'never';
  /** Sent with DISCONNECT. MQTT 5.0 only. */
  userProperties?: UserProperties;
}

export interface EachOptions<M> {
  /** Calls under way at the same time. Default: 1. */
  concurrency?: number;
  /** Messages of an equal key are handled one after the other. */
  keyBy?(message: M): unknown;
  /** What to do about a failed call. Default: 'stop', which rejects; the message comes again. */
  onError?(error: unknown, message: M): 'ack' | 'nack' | 'abandon' | 'stop';
}

/** When `publish` resolves. */
export type Until = 'sent' | 'stored' | 'acked';

export interface PublishResult {
  /** 0x00, or 0x10 when the server told that nobody subscribes. Always 0x00 for QoS 0 and 3.x. */
  readonly reasonCode: number;
  readonly reasonString?: string;
  readonly userProperties?: readonly UserProperty[];
}
