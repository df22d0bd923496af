/**
 * Finds the end of the fields of section 1.5, for packets that are only forwarded. It checks them
 * without decoding or allocating.
 */
import { malformed, type ProtocolError } from '../protocol-error.ts';
import { validateUtf8 } from './utf8.ts';

/** The offset after the variable byte integer at `at`. */
export function variableByteIntegerEnd(bytes: Uint8Array, at: number, end: number): number {
  let after = at;
  let byte: number;
  do {
    if (after >= end) throw truncated();
    if (after - at === 4) throw malformed('variable byte integer is over four bytes');
    byte = bytes[after];
    after += 1;
  } while (byte >= 0x80);
  // [MQTT-1.5.5-1] the shortest encoding: the last byte of several is never 0
  if (byte === 0 && after - at > 1) {
    throw malformed('variable byte integer is not in its shortest form');
  }
  return after;
}

/** The offset after the two-byte length at `at` and the bytes it announces. */
export function lengthPrefixedEnd(bytes: Uint8Array, at: number, end: number): number {
  if (at + 2 > end) throw truncated();
  const after = at + 2 + ((bytes[at] << 8) | bytes[at + 1]);
  if (after > end) throw truncated();
  return after;
}

/** The offset after the UTF-8 Encoded String at `at`, which is checked. */
export function stringEnd(bytes: Uint8Array, at: number, end: number): number {
  const after = lengthPrefixedEnd(bytes, at, end);
  // [MQTT-1.5.4-1] [MQTT-1.5.4-2] [MQTT-1.5.3-1] [MQTT-1.5.3-2]
  if (!validateUtf8(bytes, at + 2, after)) {
    throw malformed('string is not well-formed UTF-8 without U+0000');
  }
  return after;
}

/** The packet or its properties end before a field does. */
export function truncated(): ProtocolError {
  return malformed('packet ends within a field');
}
