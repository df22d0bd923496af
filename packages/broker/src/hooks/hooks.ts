/**
 * Where a broker's owner takes part: who may connect, what they may do, what happened. A hook that
 * is not given costs nothing; one that answers at once costs no promise. A promise holds only its
 * own connection: nothing more is read from it until the answer is there. The arguments of a hook
 * are copies: they stay valid, and changing them does not affect the broker.
 */
import type { PublishProperties, QoS, UserProperty } from '@godwit/protocol';
import type { EngineHealth } from '@godwit/storage';
import type { Attribute } from '../attributes/attributes.ts';
import type { Load } from '../load/load-monitor.ts';
import type { AuthMethod } from './auth-method.ts';
import type {
  AuthenticateAnswer,
  Awaitable,
  ClientInfo,
  ConnectAttempt,
  ConnectRequest,
  DisconnectInfo,
  PublishAnswer,
  PublishRequest,
  SubscribeAnswer,
  SubscribeRequest,
} from './hook-types.ts';
import type { QueueAlarm } from './queue-alarm.ts';

export interface Hooks {
  /**
   * Methods of enhanced authentication. A client that names one in CONNECT is the method's to let
   * in, and `authenticate` is not asked; one that names another is refused with 0x8C. The list may
   * change while the broker runs.
   */
  readonly authMethods?: readonly AuthMethod[];
  /** Asked once per CONNECT without Authentication Method. Without this hook all are welcome. */
  authenticate?(request: ConnectRequest, attempt?: ConnectAttempt): Awaitable<AuthenticateAnswer>;
  /**
   * Asked when topic, QoS or RETAIN differ from the client's last PUBLISH, or that was refused; and
   * for every will, whose refusal is that of its CONNECT.
   * No: the message goes nowhere; QoS 1 and 2 are answered with the reason (3.x: acknowledged).
   */
  authorizePublish?(client: ClientInfo, request: PublishRequest): Awaitable<PublishAnswer>;
  /**
   * Asked once per filter, again when a client comes back to its session, and by
   * `Broker.reauthorize`: what is refused then ends (`subscriptionsRevoked`). The answer is the filter's
   * reason code in SUBACK.
   */
  authorizeSubscribe?(client: ClientInfo, request: SubscribeRequest): Awaitable<SubscribeAnswer>;
  /**
   * Asked once per connection, and by `Broker.reauthorize`: what decides by topic which of the
   * messages that the client has subscribed to it gets (`messagesDroppedUnauthorized`), or null for
   * all of them, which costs nothing. The filter is called for each message and must answer at
   * once: if it throws or returns a promise, the message is withheld and the error is reported.
   */
  authorizeReceive?(client: ClientInfo): ((topic: string) => boolean) | null;
  /**
   * Asked right before CONNACK, and by `Broker.reauthorize`. `false`: the client would not be let in
   * any more.
   */
  isStillWelcome?(client: ClientInfo): boolean;
  /**
   * Asked when a client is let in: what is known of it besides its name, to be kept with its session.
   * Of a client without attributes the answer is an empty list.
   */
  attributesOf?(client: ClientInfo, userProperties: readonly UserProperty[]): readonly Attribute[];
  /** After CONNACK. */
  onConnect?(client: ClientInfo, sessionPresent: boolean): void;
  onDisconnect?(client: ClientInfo, info: DisconnectInfo): void;
  onSubscribe?(client: ClientInfo, filter: string, granted: QoS): void;
  onUnsubscribe?(client: ClientInfo, filter: string): void;
  /** Gets a copy of every accepted message before delivery. A returned promise is not awaited. */
  onPublish?(client: ClientInfo | null, message: PublishedMessage): void;
  /** The broker became busy or overloaded, or is no more. */
  onLoad?(load: Load): void;
  /** A session's queue has reached 80 % of a bound, or is full. */
  onQueueAlarm?(alarm: QueueAlarm): void;
  /** The storage engine's health has changed, for example to `full`. */
  onStorageHealth?(health: EngineHealth): void;
  /** A client broke the protocol, or a hook threw or rejected (0x83); `message` is for logs. */
  onProtocolError?(client: ClientInfo, reasonCode: number, message: string): void;
}

/** Decides by topic whether a client gets a message. */
export type ReceiveFilter = (topic: string) => boolean;

/** The event hooks of {@link Hooks}, typed so that linters accept `async` functions. */
type AsyncEventHooks = {
  [Name in keyof Hooks & `on${string}`]?: {
    // Declared as a method, which accepts the same parameter types as the method in `Hooks`.
    hook(...args: Parameters<NonNullable<Hooks[Name]>>): unknown;
  }['hook'];
};

/** The hooks that a broker accepts: {@link Hooks}, where every hook may return a promise. */
export interface AsyncHooks
  extends AsyncEventHooks,
    Omit<Hooks, keyof AsyncEventHooks | 'authorizeReceive' | 'isStillWelcome' | 'attributesOf'> {
  /** See {@link Hooks.authorizeReceive}. */
  authorizeReceive?(client: ClientInfo): Awaitable<ReceiveFilter | null>;
  /** See {@link Hooks.isStillWelcome}. */
  isStillWelcome?(client: ClientInfo): Awaitable<boolean>;
  /** See {@link Hooks.attributesOf}. */
  attributesOf?(
    client: ClientInfo,
    userProperties: readonly UserProperty[],
  ): Awaitable<readonly Attribute[]>;
}

/** Those of the hooks that decide who may connect and what they may do. */
export type AccessHooks = Pick<
  Hooks,
  'authenticate' | 'authorizePublish' | 'authorizeSubscribe' | 'authorizeReceive' | 'isStillWelcome'
>;

/** A message as {@link Hooks.onPublish} sees it: a copy that the hook may keep. */
export interface PublishedMessage extends PublishRequest {
  /** A `Buffer` on every transport, so `toString()` returns the text. */
  readonly payload: Uint8Array;
  /** The MQTT 5.0 properties; undefined if there are none. */
  readonly properties?: PublishProperties | undefined;
}
