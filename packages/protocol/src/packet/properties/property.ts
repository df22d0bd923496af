/**
 * The 27 properties of MQTT 5.0: their types for callers, and the one table by which they are
 * encoded, decoded and checked. It is written tightly, for every page that has a client loads it.
 */
import type { PacketType } from '../packet-type.ts';

/** A name and a value; order is kept and a name may recur. */
export type UserProperty = readonly [name: string, value: string];

/** Every property, by the specification's name. Which may stand where: see the packets. */
export interface Properties {
  payloadFormatIndicator?: 0 | 1;
  /** Seconds. */
  messageExpiryInterval?: number;
  contentType?: string;
  /** A topic name: not empty, without wildcards. */
  responseTopic?: string;
  /** At most 65,535 bytes. */
  correlationData?: Uint8Array;
  /** 1 to 268,435,455 each; one in SUBSCRIBE, any number in a PUBLISH from the server. */
  subscriptionIdentifiers?: readonly number[];
  /** Seconds; 0xFFFFFFFF never expires. */
  sessionExpiryInterval?: number;
  assignedClientIdentifier?: string;
  /** Seconds, 0 to 65,535. */
  serverKeepAlive?: number;
  authenticationMethod?: string;
  /** At most 65,535 bytes; only beside `authenticationMethod`. */
  authenticationData?: Uint8Array;
  requestProblemInformation?: boolean;
  /** Seconds. */
  willDelayInterval?: number;
  requestResponseInformation?: boolean;
  responseInformation?: string;
  serverReference?: string;
  reasonString?: string;
  /** 1 to 65,535. */
  receiveMaximum?: number;
  /** 0 to 65,535. */
  topicAliasMaximum?: number;
  /** 1 to 65,535. */
  topicAlias?: number;
  maximumQoS?: 0 | 1;
  retainAvailable?: boolean;
  userProperties?: readonly UserProperty[];
  /** Bytes, 1 to 4,294,967,295. */
  maximumPacketSize?: number;
  wildcardSubscriptionAvailable?: boolean;
  subscriptionIdentifierAvailable?: boolean;
  sharedSubscriptionAvailable?: boolean;
}

/**
 * How a property's value is written: the specification's types, told apart where rules differ. Up to
 * `uint32` it is an integer, and the number is that of its bytes.
 */
export type WireType = 0 | 1 | 2 | 4 | 5 | 6 | 7 | 8 | 9;
/** Byte, 0 or 1 as a boolean. */
export const flag = 0;
/** Byte, 0 or 1 as a number. */
export const bit = 1;
/** Two Byte Integer. */
export const uint16 = 2;
/** Four Byte Integer. */
export const uint32 = 4;
/** UTF-8 Encoded String. */
export const string = 5;
/** UTF-8 Encoded String that is a topic name. */
export const topicName = 6;
/** Binary Data. */
export const binary = 7;
/** UTF-8 String Pair: one of a list, as are all types from here on. */
export const stringPair = 8;
/** Variable Byte Integer: one of a list. */
export const variable = 9;

/** Stands among the packet types for the properties of a will, which are a block of their own. */
export const willContext = 0 as const;

/** Where a block of properties stands. */
export type PropertyContext = PacketType | typeof willContext;

/** What the specification says about one property. */
export interface PropertyRule {
  readonly id: number;
  readonly name: keyof Properties;
  readonly type: WireType;
  /** Where it may stand: bit n is packet type n, bit 0 the will. */
  readonly contexts: number;
  /** The reason code that answers a value of 0, where 0 is forbidden. */
  readonly zero?: number;
}

// contexts, as bits
const will = 0x0001;
const connect = 0x0002;
const connack = 0x0004;
const publish = 0x0008;
const subscribe = 0x0100;
const disconnect = 0x4000;
const auth = 0x8000;
/** CONNACK, all four acknowledgements, SUBACK, UNSUBACK, DISCONNECT and AUTH. */
const reasons = 0xcaf4;
/** All but PINGREQ and PINGRESP. */
const everywhere = 0xcfff;

type Row = [id: number, name: keyof Properties, type: WireType, contexts: number, zero?: number];

/** Section 2.2.2.2, with the rules of each property's own section. */
const table: readonly Row[] = [
  [0x01, 'payloadFormatIndicator', bit, publish | will],
  [0x02, 'messageExpiryInterval', uint32, publish | will],
  [0x03, 'contentType', string, publish | will],
  [0x08, 'responseTopic', topicName, publish | will],
  [0x09, 'correlationData', binary, publish | will],
  [0x0b, 'subscriptionIdentifiers', variable, publish | subscribe, 0x82],
  [0x11, 'sessionExpiryInterval', uint32, connect | connack | disconnect],
  [0x12, 'assignedClientIdentifier', string, connack],
  [0x13, 'serverKeepAlive', uint16, connack],
  [0x15, 'authenticationMethod', string, connect | connack | auth],
  [0x16, 'authenticationData', binary, connect | connack | auth],
  [0x17, 'requestProblemInformation', flag, connect],
  [0x18, 'willDelayInterval', uint32, will],
  [0x19, 'requestResponseInformation', flag, connect],
  [0x1a, 'responseInformation', string, connack],
  [0x1c, 'serverReference', string, connack | disconnect],
  [0x1f, 'reasonString', string, reasons],
  [0x21, 'receiveMaximum', uint16, connect | connack, 0x82],
  [0x22, 'topicAliasMaximum', uint16, connect | connack],
  // [MQTT-3.3.2-8] alias 0 has a reason code of its own
  [0x23, 'topicAlias', uint16, publish, 0x94],
  [0x24, 'maximumQoS', bit, connack],
  [0x25, 'retainAvailable', flag, connack],
  [0x26, 'userProperties', stringPair, everywhere],
  [0x27, 'maximumPacketSize', uint32, connect | connack, 0x82],
  [0x28, 'wildcardSubscriptionAvailable', flag, connack],
  [0x29, 'subscriptionIdentifierAvailable', flag, connack],
  [0x2a, 'sharedSubscriptionAvailable', flag, connack],
];

/** The rule of each property, by its identifier and by its name. */
export const ruleOf: ReadonlyMap<number | string, PropertyRule> = /* @__PURE__ */ new Map(
  /* @__PURE__ */ table.flatMap(([id, name, type, contexts, zero]) =>
    [id, name].map(key => [key, { id, name, type, contexts, zero }] as const),
  ),
);

export const propertyRules: readonly PropertyRule[] = /* @__PURE__ */ table.map(
  row => ruleOf.get(row[0])!,
);

/** Whether a property may stand in `context`. */
export function mayStandIn(context: PropertyContext, rule: PropertyRule | undefined): boolean {
  return rule !== undefined && ((rule.contexts >> context) & 1) === 1;
}

/** Whether a property may stand more than once in `context`, where it may stand. */
export function mayRecurIn(context: PropertyContext, { type }: PropertyRule): boolean {
  // one Subscription Identifier in SUBSCRIBE, any number in PUBLISH
  return type === stringPair || (type === variable && context === 3);
}
