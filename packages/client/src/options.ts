/** What the caller may ask for: the options of the client and of its calls. Types only. */

import type { Clock, Random } from '@godwit/runtime';
import type { EnhancedAuth } from './auth/enhanced-auth.ts';
import type { Awaitable, PublishInit, UserProperties } from './call-options.ts';
import type { MqttError } from './errors.ts';
import type { SessionStore } from './journal/journal.ts';
import type { Middleware } from './middleware/middleware.ts';
import type { Transport } from './transport.ts';

export interface Credentials {
  username?: string;
  password?: string | Uint8Array;
}

/** One attempt to connect. */
export interface Attempt {
  /** 1 for the first, and for the first after a connection that stood `resetAfterMs`. */
  readonly number: number;
  readonly url: URL;
}

/** When to connect again, and how long to wait before. */
export interface ReconnectOptions {
  /** Bound of the first delay, in milliseconds; it doubles each time. Default: 1,000. */
  minMs?: number;
  /** Bound of every delay, in milliseconds. Default: 60,000. */
  maxMs?: number;
  /**
   * What is drawn at random: 'full', from 0 to the bound; 'decorrelated', from `minMs` to three
   * times the last delay; 'none', nothing. Default: 'full'.
   */
  jitter?: 'full' | 'decorrelated' | 'none';
  /** Delays begin anew after a connection that stood so long, in milliseconds. Default: 10,000. */
  resetAfterMs?: number;
  /**
   * Decides instead of the error's `retryable`: false gives up, a number is a delay in
   * milliseconds, up to 2^31-1.
   */
  retry?(error: MqttError, attempt: Attempt): boolean | number;
  /**
   * Go where the server refers to (0x9C, 0x9D), up to three times without a pause, and never from
   * an encrypted connection to one that is not. Default: true.
   */
  followServerReference?: boolean;
}

export interface SessionOptions {
  /**
   * Begin afresh, even when the server still holds a session of this client id. 'first' does so
   * with the first connection, and the following ones go on with its session; in 3.x, where that
   * cannot be asked for, it means true. Default: 'first'.
   */
  cleanStart?: boolean | 'first';
  /**
   * How long the server keeps the session after the connection, in milliseconds (rounded up to
   * seconds, below 2^32-1 of them). Default: 0. MQTT 5.0 only: a session of 3.x that does not
   * begin afresh is kept as long as the server likes.
   */
  expiryMs?: number | 'never';
  /**
   * Keeps messages under way, and what must not be delivered twice, beyond the process. 'first' then
   * begins afresh only when the store holds no session yet. Default: none, all is in memory.
   */
  store?: SessionStore;
}

/** The message that the server publishes when the connection ends other than by `close()`. */
export interface WillOptions extends PublishInit {
  topic: string;
  payload: Uint8Array | string;
  /** Milliseconds, rounded up to seconds, that the server waits first. MQTT 5.0 only. */
  delayMs?: number;
}

/** Bounds of what is under way, and what happens at them. */
export interface QueueOptions {
  /** Messages published and not yet settled, at most. Default: 100,000. */
  messagesMax?: number;
  /** Bytes of their topics and payloads, at most; one message is always taken. Default: 64 MiB. */
  bytesMax?: number;
  /**
   * What a `publish` beyond these bounds does: 'reject', with code 'queue-full'; 'wait' for room, as
   * up to 10,000 calls may; 'drop-oldest', the oldest messages not sent yet, which reject with code
   * 'dropped'. Default: 'reject'.
   */
  whenFull?: 'wait' | 'reject' | 'drop-oldest';
  /**
   * What happens to messages of QoS 0 while there is no connection: 'queue' as the others, 'reject'
   * with code 'offline', or 'drop', which counts as published. Default: 'queue'.
   */
  qos0Offline?: 'reject' | 'drop' | 'queue';
  /**
   * Some servers refuse a message by closing the connection. A message fails with 'publish-refused'
   * when it was the oldest in flight on this many lost connections in a row. At least 4. Default: 8.
   */
  triesMax?: number;
}

export interface TopicAliasOptions {
  /** Send short numbers for topics used again, where the server takes them. Default: 'auto'. */
  outbound?: 'auto' | 'off';
  /** Topics for which the server may do so; 0 to 65,535. Default: 0. */
  inboundMaximum?: number;
}

export interface ClientOptions {
  /** Default: chosen by the server (5.0), or at random. */
  clientId?: string;
  /** 5 is MQTT 5.0, 4 is 3.1.1, 3 is 3.1. Default: 5. */
  protocolVersion?: 5 | 4 | 3;
  /** Opens the connection. Default: WebSocket; in `@godwit/client/node` whatever the URL says. */
  transport?: Transport;
  /** A function is asked before each attempt. Default: those of `mqtt://user:password@host`. */
  credentials?: Credentials | ((attempt: Attempt) => Awaitable<Credentials>);
  /**
   * Enhanced authentication, with CONNECT and whenever `reauthenticate` is called: `scramSha256` of
   * `@godwit/client/scram`, or a method of your own made by `enhancedAuth`. MQTT 5.0 only.
   */
  auth?: EnhancedAuth;
  session?: SessionOptions;
  will?: WillOptions;
  /**
   * Longest silence towards the server in milliseconds, rounded up to seconds, up to 65,535 s;
   * 0 is no keep alive. The server may impose its own. Default: 60,000.
   */
  keepAliveMs?: number;
  /** False: the client is closed when its connection breaks, or cannot be had. */
  reconnect?: false | ReconnectOptions;
  /** Milliseconds until the server must have accepted a connection. Default: 30,000. */
  connectTimeoutMs?: number;
  /** Messages of QoS 1 and 2 that may await their `ack`; 1 to 65,535. 5.0 only. Default: 1,000. */
  receiveMaximum?: number;
  /** Largest packet accepted from the server, in bytes. Default: 16 MiB. */
  maximumPacketSize?: number;
  queue?: QueueOptions;
  /** Ask the server where answers to requests are to come; see `Requester`. Default: false. */
  requestResponseInformation?: boolean;
  /** MQTT 5.0 only. */
  topicAliases?: TopicAliasOptions;
  /**
   * Messages of QoS 1 and 2 sent and not yet acknowledged by the server; 1 to 65,535. Default: the
   * server's Receive Maximum; 20 in 3.x, which has none (mosquitto loses messages beyond that).
   */
  inflightMax?: number;
  /** Sent with CONNECT. MQTT 5.0 only. */
  userProperties?: UserProperties;
  /** Steps around each message, the outermost first. Default: none, which costs nothing. */
  use?: readonly Middleware[];
  /** Default: the system's. */
  clock?: Clock;
  /** Default: the system's. */
  random?: Random;
}
