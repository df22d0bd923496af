/** What the owner of a broker may say: when making one, and with each call. */
import type { PublishProperties, QoS } from '@godwit/protocol';
import type { Clock, Random } from '@godwit/runtime';
import type { Engine } from '@godwit/storage';
import type { BanRequest } from '../admission/bans.ts';
import type { PublishRatePolicy } from '../connection/inbound-rate.ts';
import type { ConnectRefusal } from '../hooks/hook-types.ts';
import type { AsyncHooks } from '../hooks/hooks.ts';
import type { ReaderOptions } from '../reader/reader.ts';
import type { SharedStrategyName } from '../routing/shared-strategy.ts';
import type { SessionTakeover } from '../session/session-owner.ts';
import type { AckLevel, AckRule } from '../settings/ack-level.ts';
import type { Features } from '../settings/features.ts';
import type { Limits } from '../settings/limits.ts';
import type { QueueFullPolicy } from '../settings/queue-full-policy.ts';

export interface BrokerOptions {
  readonly limits?: Partial<Limits>;
  /** All are on by default. */
  readonly features?: Partial<Features>;
  /** Which member of a shared subscription gets a message; 'round-robin' by default. */
  readonly sharedStrategy?: SharedStrategyName;
  /**
   * Look whether payloads that say they are UTF-8 are; those that are not go nowhere, and their
   * publisher is told 0x99. Off by default: it costs a walk over each such payload.
   */
  readonly checkPayloadFormat?: boolean;
  /** What happens to a message for a session whose queue is full; 'drop-newest' by default. */
  readonly queueFullPolicy?: QueueFullPolicy;
  /** What happens to a client that publishes faster than its limits allow; 'delay' by default. */
  readonly publishRatePolicy?: PublishRatePolicy;
  /**
   * Who may connect with a client identifier that has a session: only the user who has it
   * ('same-user', the default; others are refused with 0x85, `connectsRefusedOwner`), or everybody.
   * A session is a user's whose name `authenticate`, or an authentication method, has let in.
   */
  readonly sessionTakeover?: SessionTakeover;
  /**
   * Bytes of memory held, for `limits.memoryBytesMax`, which then has no default; of JavaScript's heap
   * and buffers by default.
   */
  readonly memoryBytes?: () => number;
  /**
   * Keeps durable sessions, retained messages and wills, and the messages that were acknowledged;
   * call `Broker.start` then. Without it nothing survives the broker.
   */
  readonly engine?: Engine;
  /** Durable queues for the embedding program, by name; see `Broker.reader`. They need an engine. */
  readonly readers?: Readonly<Record<string, ReaderOptions>>;
  /** In force from the start, besides those that the engine has; not stored. */
  readonly bans?: readonly BanRequest[];
  /** What acknowledgements promise where there is an engine; 'disk' by default. */
  readonly ack?: AckLevel;
  /** Topics whose acknowledgements promise something else: the first that matches counts. */
  readonly ackRules?: readonly AckRule[];
  /**
   * After `start`, how long the wills of clients that were connected to the previous broker wait.
   * A client that reconnects in that time is not reported. Default: 0.
   */
  readonly willGraceMs?: number;
  /** The engine's medium has failed: nothing is acknowledged any more, and the broker has ended. */
  readonly onFailure?: (error: Error) => void;
  /** Paths of attributes by whose values sessions are found without looking at all of them. */
  readonly indexedAttributes?: readonly string[];
  readonly hooks?: AsyncHooks;
  readonly clock?: Clock;
  readonly random?: Random;
}

/** What `Broker.publish` may be given besides topic and payload. */
export interface PublishOptions {
  readonly qos?: QoS;
  readonly retain?: boolean;
  readonly properties?: Omit<PublishProperties, 'topicAlias' | 'subscriptionIdentifiers'>;
}

/** How connections of one listener are served. */
export interface AcceptOptions {
  /** What acknowledgements promise; the broker's by default. */
  readonly ack?: AckLevel;
}

/** How `Broker.close` says goodbye. */
export interface CloseOptions {
  /**
   * Where clients are to go meanwhile; those of 5.0 are told so (0x9C, use another server), instead
   * of 0x8B. At most 65,535 bytes.
   */
  readonly serverReference?: string | undefined;
  /**
   * Whether clients of 5.0 get a DISCONNECT; true by default. With false the broker only closes
   * their connections, and `serverReference` is not sent.
   */
  readonly notify?: boolean | undefined;
}

/** What `Broker.disconnect` tells the client: 0x98, administrative action, by default. */
export type DisconnectOptions = Partial<ConnectRefusal>;
