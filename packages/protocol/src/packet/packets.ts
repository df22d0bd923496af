/** The control packets as objects. Types only. */
import type { PacketType, ProtocolVersion, QoS } from './packet-type.ts';
import type { Properties } from './properties/property.ts';

export type ConnectProperties = Pick<
  Properties,
  | 'sessionExpiryInterval'
  | 'receiveMaximum'
  | 'maximumPacketSize'
  | 'topicAliasMaximum'
  | 'requestResponseInformation'
  | 'requestProblemInformation'
  | 'userProperties'
  | 'authenticationMethod'
  | 'authenticationData'
>;

export type WillProperties = Pick<
  Properties,
  | 'willDelayInterval'
  | 'payloadFormatIndicator'
  | 'messageExpiryInterval'
  | 'contentType'
  | 'responseTopic'
  | 'correlationData'
  | 'userProperties'
>;

/** The message that the server publishes when the connection ends without DISCONNECT 0x00. */
export interface Will {
  /** Not empty, without wildcards. */
  topic: string;
  /** At most 65,535 bytes. When decoded: a copy. */
  payload: Uint8Array;
  qos: QoS;
  retain: boolean;
  /** 5.0 only; not written in 3.x. */
  properties?: WillProperties;
}

export interface ConnectPacket {
  type: typeof PacketType.connect;
  protocolVersion: ProtocolVersion;
  /** The client announced itself as a bridge (protocol level 0x83 or 0x84). Never encoded. */
  isBridge?: boolean;
  /** Clean Start (5.0) or Clean Session (3.x). */
  cleanStart: boolean;
  /** Seconds, 0 to 65,535; 0 turns it off. */
  keepAlive: number;
  /** Well-formed UTF-8, maybe empty; which identifiers to accept is the server's decision. */
  clientId: string;
  username?: string;
  /** At most 65,535 bytes; in 3.x only beside `username`. When decoded: a copy. */
  password?: Uint8Array;
  will?: Will;
  /** 5.0 only; not written in 3.x. */
  properties?: ConnectProperties;
}

export type ConnackProperties = Pick<
  Properties,
  | 'sessionExpiryInterval'
  | 'receiveMaximum'
  | 'maximumQoS'
  | 'retainAvailable'
  | 'maximumPacketSize'
  | 'assignedClientIdentifier'
  | 'topicAliasMaximum'
  | 'reasonString'
  | 'userProperties'
  | 'wildcardSubscriptionAvailable'
  | 'subscriptionIdentifierAvailable'
  | 'sharedSubscriptionAvailable'
  | 'serverKeepAlive'
  | 'responseInformation'
  | 'serverReference'
  | 'authenticationMethod'
  | 'authenticationData'
>;

export interface ConnackPacket {
  type: typeof PacketType.connack;
  /** False in 3.1, which has no such flag. */
  sessionPresent: boolean;
  /**
   * A reason code of 5.0; 3.x return codes are translated both ways. 3.x has no code for a
   * malformed CONNECT, there a server closes without an answer [MQTT-3.2.2-6].
   */
  reasonCode: number;
  /** 5.0 only; not written in 3.x. */
  properties?: ConnackProperties;
}

/**
 * Only a server may send Subscription Identifiers [MQTT-3.3.4-6]; which side a packet came from is
 * for the receiver to check, as is whether a Topic Alias is known and within its maximum.
 */
export type PublishProperties = Pick<
  Properties,
  | 'payloadFormatIndicator'
  | 'messageExpiryInterval'
  | 'topicAlias'
  | 'responseTopic'
  | 'correlationData'
  | 'userProperties'
  | 'subscriptionIdentifiers'
  | 'contentType'
>;

export interface PublishPacket {
  type: typeof PacketType.publish;
  /** Without wildcards. Empty when a topic alias stands for it. */
  topic: string;
  /** When decoded: a view of the bytes it was decoded from. */
  payload: Uint8Array;
  qos: QoS;
  retain: boolean;
  /** Never with QoS 0. */
  dup: boolean;
  /** 1 to 65,535 for QoS 1 and 2; 0 for QoS 0. */
  packetId: number;
  /** 5.0 only; not written in 3.x. */
  properties?: PublishProperties;
}

export type AcknowledgementProperties = Pick<Properties, 'reasonString' | 'userProperties'>;

export interface AcknowledgementPacket {
  type:
    | typeof PacketType.puback
    | typeof PacketType.pubrec
    | typeof PacketType.pubrel
    | typeof PacketType.pubcomp;
  /** 1 to 65,535. */
  packetId: number;
  /** Always 0 when decoded from 3.x; not written there. */
  reasonCode: number;
  /** 5.0 only; not written in 3.x. */
  properties?: AcknowledgementProperties;
}

/** A SUBSCRIBE has at most one entry in `subscriptionIdentifiers`. */
export type SubscribeProperties = Pick<Properties, 'subscriptionIdentifiers' | 'userProperties'>;

/** One filter with its options. 3.x has only the QoS; the rest is then 0 or false. */
export interface SubscriptionRequest {
  /** Well-formed UTF-8; whether it is a valid filter is for the receiver to check. */
  filter: string;
  qos: QoS;
  noLocal: boolean;
  retainAsPublished: boolean;
  retainHandling: 0 | 1 | 2;
}

export interface SubscribePacket {
  type: typeof PacketType.subscribe;
  /** 1 to 65,535. */
  packetId: number;
  /** At least one. */
  subscriptions: SubscriptionRequest[];
  /** 5.0 only; not written in 3.x. */
  properties?: SubscribeProperties;
}

export type SubackProperties = Pick<Properties, 'reasonString' | 'userProperties'>;

export interface SubackPacket {
  type: typeof PacketType.suback;
  /** 1 to 65,535. */
  packetId: number;
  /** One per filter, in order. In 3.x every failure is written and read as 0x80. */
  reasonCodes: number[];
  /** 5.0 only; not written in 3.x. */
  properties?: SubackProperties;
}

export type UnsubscribeProperties = Pick<Properties, 'userProperties'>;

export interface UnsubscribePacket {
  type: typeof PacketType.unsubscribe;
  /** 1 to 65,535. */
  packetId: number;
  /** At least one. Well-formed UTF-8; whether each is a valid filter is for the receiver. */
  filters: string[];
  /** 5.0 only; not written in 3.x. */
  properties?: UnsubscribeProperties;
}

export type UnsubackProperties = Pick<Properties, 'reasonString' | 'userProperties'>;

export interface UnsubackPacket {
  type: typeof PacketType.unsuback;
  /** 1 to 65,535. */
  packetId: number;
  /** One per filter, in order; empty when decoded from 3.x, whose UNSUBACK has none. */
  reasonCodes: number[];
  /** 5.0 only; not written in 3.x. */
  properties?: UnsubackProperties;
}

export interface PingPacket {
  type: typeof PacketType.pingreq | typeof PacketType.pingresp;
}

/**
 * Session Expiry Interval is only the client's to send, Server Reference only the server's; which
 * side a packet came from is for the receiver to check.
 */
export type DisconnectProperties = Pick<
  Properties,
  'sessionExpiryInterval' | 'reasonString' | 'userProperties' | 'serverReference'
>;

export interface DisconnectPacket {
  type: typeof PacketType.disconnect;
  /** Always 0 when decoded from 3.x; not written there. */
  reasonCode: number;
  /** 5.0 only; not written in 3.x. */
  properties?: DisconnectProperties;
}

export type AuthProperties = Pick<
  Properties,
  'authenticationMethod' | 'authenticationData' | 'reasonString' | 'userProperties'
>;

export interface AuthPacket {
  type: typeof PacketType.auth;
  reasonCode: number;
  /**
   * With `authenticationMethod`, always. Only the empty AUTH of section 3.15.2.1, which means
   * success, has no properties; whether to accept it without its method is the receiver's decision
   * [MQTT-4.12.0-5].
   */
  properties?: AuthProperties;
}
