/**
 * Checks a block of properties against the table, without decoding and without allocating. For
 * what is only passed on: the rules are those of property-codec.ts.
 */
import {
  lengthPrefixedEnd,
  stringEnd,
  truncated,
  variableByteIntegerEnd,
} from '../fields/field-scan.ts';
import { containsWildcard } from '../fields/topic-field.ts';
import { malformed, ProtocolError, protocolViolation } from '../protocol-error.ts';
import {
  binary,
  bit,
  flag,
  mayRecurIn,
  mayStandIn,
  type PropertyContext,
  type PropertyRule,
  propertyRules,
  ruleOf,
  stringPair,
  string as text,
  topicName,
  uint16,
  uint32,
  variable,
} from './property.ts';

/** The rule of each identifier; undefined where there is no such property. */
const ruleOfId: readonly (PropertyRule | undefined)[] = Array.from({ length: 256 }, (_, id) =>
  ruleOf.get(id),
);

/** Each property's place in the table, so that a bit of an int32 tells whether it was seen. */
const ordinalOf = new Uint8Array(256);
propertyRules.forEach((rule, ordinal) => {
  ordinalOf[rule.id] = ordinal;
});

const authenticationMethod = 1 << ordinalOf[0x15];
const authenticationData = 1 << ordinalOf[0x16];

/**
 * Checks the properties in `bytes[start..end)`, their length not included.
 *
 * Rules that depend on the sender are the caller's: a client's PUBLISH has no Subscription
 * Identifier [MQTT-3.3.4-6], a client's DISCONNECT no Server Reference, a server's DISCONNECT no
 * Session Expiry Interval [MQTT-3.14.2-2].
 *
 * @throws ProtocolError 0x81 for an identifier that is unknown or not of this packet (section
 *   2.2.2.2) and for ill-formed values; 0x82 for a second one of what may stand once, for a value
 *   out of range, and for Authentication Data without Method; 0x94 for Topic Alias 0
 */
export function scanProperties(
  bytes: Uint8Array,
  start: number,
  end: number,
  context: PropertyContext,
): void {
  let seen = 0;
  let at = start;
  while (at < end) {
    // an identifier is a variable byte integer, but none is above 127
    const id = bytes[at];
    const rule = ruleOfId[id];
    if (!mayStandIn(context, rule)) throw malformed('property is not one of this packet');
    const mark = 1 << ordinalOf[id];
    if ((seen & mark) !== 0 && !mayRecurIn(context, rule!)) {
      throw protocolViolation('property stands twice in a packet that may have one');
    }
    seen |= mark;
    at = scanValue(bytes, at + 1, end, rule!);
  }
  if ((seen & authenticationData) !== 0 && (seen & authenticationMethod) === 0) {
    throw protocolViolation('authenticationData stands without authenticationMethod');
  }
}

/** Checks one value; returns the offset after it. */
function scanValue(bytes: Uint8Array, at: number, end: number, rule: PropertyRule): number {
  switch (rule.type) {
    case bit:
    case flag:
      if (at >= end) throw truncated();
      if (bytes[at] > 1) throw protocolViolation(`${rule.name} is neither 0 nor 1`);
      return at + 1;
    case uint16:
      return scanInteger(bytes, at, at + 2, end, rule);
    case uint32:
      return scanInteger(bytes, at, at + 4, end, rule);
    case variable:
      return scanInteger(bytes, at, variableByteIntegerEnd(bytes, at, end), end, rule);
    case text:
      return stringEnd(bytes, at, end);
    case topicName:
      return scanTopicName(bytes, at, end, rule);
    case stringPair:
      return stringEnd(bytes, stringEnd(bytes, at, end), end);
    case binary:
      return lengthPrefixedEnd(bytes, at, end);
  }
}

function scanInteger(
  bytes: Uint8Array,
  at: number,
  after: number,
  end: number,
  rule: PropertyRule,
): number {
  if (after > end) throw truncated();
  if (rule.zero !== undefined) {
    let bits = 0;
    for (let index = at; index < after; index += 1) bits |= bytes[index];
    if (bits === 0) throw new ProtocolError(rule.zero, `${rule.name} is 0`);
  }
  return after;
}

/** [MQTT-3.3.2-14] [MQTT-4.7.3-1] a Response Topic has no wildcards and is not empty. */
function scanTopicName(bytes: Uint8Array, at: number, end: number, rule: PropertyRule): number {
  const after = stringEnd(bytes, at, end);
  if (after === at + 2 || containsWildcard(bytes, at + 2, after)) {
    throw protocolViolation(`${rule.name} is empty or has a wildcard`);
  }
  return after;
}
