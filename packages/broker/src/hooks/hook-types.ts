/** The arguments that hooks get and the answers that they give. */
import type { QoS, ReasonCode, UserProperty } from '@godwit/protocol';
import type { HttpRequest, PeerCertificate } from '@godwit/transport';
import type { Attributes } from '../attributes/attributes.ts';

/** A value, or a promise of it where an outside authority has to be asked. */
export type Awaitable<T> = T | Promise<T>;

/** A client as hooks see it. */
export interface ClientInfo {
  readonly clientId: string;
  readonly username: string | undefined;
  /** 3 (MQTT 3.1), 4 (3.1.1) or 5. */
  readonly protocolVersion: 3 | 4 | 5;
  readonly remoteAddress: string;
  readonly remotePort: number;
  /**
   * The remote address that a forwarding header names on a connection from this machine, if no trusted
   * proxy vouches for it. It may be forged or no address at all: use it to refuse, never to allow.
   */
  readonly claimedAddress?: string | undefined;
  /** Name of the listener that accepted the client; absent if the listener has no name. */
  readonly listener?: string | undefined;
  /** Of a client that has shown one over TLS, and whose certificate is trusted. */
  readonly peerCertificate?: PeerCertificate | undefined;
  /** {@link Welcome.identity} as it was given; absent before that. */
  readonly identity?: object | undefined;
  /** From CONNACK on, and for the question about its will; absent where it has none. */
  readonly attributes?: Attributes | undefined;
}

/** What a client says of itself in CONNECT. */
export interface ConnectRequest extends ClientInfo {
  readonly password: Uint8Array | undefined;
  /** The request that opened the client's WebSocket; absent on other transports. */
  readonly http?: HttpRequest | undefined;
  readonly cleanStart: boolean;
  readonly userProperties: readonly UserProperty[];
}

/** A CONNECT that waits for its answer. */
export interface ConnectAttempt {
  /** True once nobody waits for the answer, so that an expensive check can be skipped. */
  isAbandoned(): boolean;
}

/** A reason code of 0x80 or above. */
export type RefusalCode = Exclude<
  ReasonCode,
  0x00 | 0x01 | 0x02 | 0x04 | 0x10 | 0x11 | 0x18 | 0x19
>;

/**
 * For the people behind a client. Left out, in this order, where it would exceed the client's
 * Maximum Packet Size; and for a client that asked for no problem information.
 */
export interface Explanation {
  /** At most 65,535 bytes. */
  readonly reasonString?: string;
  readonly userProperties?: readonly UserProperty[];
}

/** No, and why. */
export interface Refusal extends Explanation {
  /** One that the packet which answers may carry; another is a fault of the hook's (0x83). */
  readonly reasonCode: RefusalCode;
  /** When a will is refused: discard only the will and serve the client. Default: false. */
  readonly dropsWill?: boolean;
}

/** A client is not let in, or has to go. */
export interface ConnectRefusal extends Refusal {
  /** Where to go instead; with 0x9C (use another server) and 0x9D (server moved) only. */
  readonly serverReference?: string;
}

/** A client is let in. */
export interface Welcome {
  readonly reasonCode: typeof ReasonCode.success;
  /** Who it is, where that is not what CONNECT says. */
  readonly username?: string;
  /**
   * Nobody vouches for the user name: the client's session is anybody's, whatever
   * `BrokerOptions.sessionTakeover` says. False by default.
   */
  readonly isAnonymous?: boolean;
  /** What else is known of it, for hooks asked later; the broker does not look inside. */
  readonly identity?: object;
  /**
   * Wall time in milliseconds at which the welcome is over: the connection then ends with 0xA0
   * (`permissionsExpired`), unless the client has authenticated again. Absent: it is never over.
   */
  readonly expiresAtMs?: number | undefined;
  /** Response Information, for a client that asked for it. [MQTT-3.1.2-28] */
  readonly responseInformation?: string;
  /** For CONNACK; left out where they would exceed the client's Maximum Packet Size. */
  readonly userProperties?: readonly UserProperty[];
}

/** `true`: welcome, nothing to add. `false`: 0x87. A refusal has a reason code of CONNACK. */
export type AuthenticateAnswer = boolean | Welcome | ConnectRefusal;

/** `false`: 0x87. A refusal has a reason code of PUBACK and PUBREC. */
export type PublishAnswer = boolean | Refusal;

/** `true`: the QoS asked for; a number below 3: at most that. `false`: 0x87; else as it says. */
export type SubscribeAnswer = boolean | QoS | RefusalCode;

export interface PublishRequest {
  readonly topic: string;
  readonly qos: QoS;
  readonly retain: boolean;
}

export interface SubscribeRequest {
  /** As sent, with `$share/name/` where it is shared. */
  readonly filter: string;
  readonly qos: QoS;
}

/** Why a connection ended. */
export interface DisconnectInfo {
  /** Reason code sent or received in DISCONNECT; 0x80 when the connection broke without one. */
  readonly reasonCode: number;
  /** True when the client sent DISCONNECT. */
  readonly byClient: boolean;
}
