/** Blocks of properties ⇄ objects, by the table of properties. */
import type { FieldReader } from '../fields/field-reader.ts';
import type { FieldWriter } from '../fields/field-writer.ts';
import { checkTopicName, hasWildcard } from '../fields/topic-field.ts';
import { malformed, ProtocolError, protocolViolation } from '../protocol-error.ts';
import {
  binary,
  bit,
  mayRecurIn,
  mayStandIn,
  type Properties,
  type PropertyContext,
  type PropertyRule,
  ruleOf,
  stringPair,
  string as text,
  topicName,
  uint32,
  variable,
} from './property.ts';

/**
 * Reads a Property Length and the properties it announces, by all rules that do not depend on who
 * sent them.
 * @returns undefined when there are none
 * @throws ProtocolError 0x81 for an identifier that is unknown or not of this packet (section
 *   2.2.2.2) and for ill-formed values; 0x82 for a second one of what may stand once, for a value
 *   out of range, and for Authentication Data without Method; 0x94 for Topic Alias 0
 */
export function readProperties(
  reader: FieldReader,
  context: PropertyContext,
): Properties | undefined {
  const length = reader.variable();
  return length === 0 ? undefined : readPropertiesToEnd(reader.part(length), context);
}

/** Like {@link readProperties}, but starts after the length and reads to the reader's end. */
export function readPropertiesToEnd(reader: FieldReader, context: PropertyContext): Properties {
  const properties: Record<string, unknown> = {};
  while (reader.hasMore) {
    // an identifier is a variable byte integer, but none is above 127
    const rule = ruleOf.get(reader.integer(1));
    if (!mayStandIn(context, rule)) throw malformed('property');
    const { name, type } = rule!;
    const value = readValue(reader, rule!);
    const before = properties[name];
    if (before !== undefined && !mayRecurIn(context, rule!)) throw protocolViolation(`two ${name}`);
    if (type < stringPair) properties[name] = value;
    else if (before === undefined) properties[name] = [value];
    else (before as unknown[]).push(value);
  }
  if (lacksMethod(properties)) throw protocolViolation('data without method');
  return properties;
}

function readValue(reader: FieldReader, { name, type, zero }: PropertyRule): unknown {
  if (type === text) return reader.string();
  if (type === binary) return reader.binary();
  if (type === stringPair) return [reader.string(), reader.string()];
  if (type === topicName) {
    const topic = reader.string();
    // [MQTT-3.3.2-14] [MQTT-4.7.3-1]
    if (topic === '' || hasWildcard(topic)) throw protocolViolation(name);
    return topic;
  }
  const value = type === variable ? reader.variable() : reader.integer(type || 1);
  if (value === 0 && zero) throw new ProtocolError(zero, name);
  if (type <= bit && value > 1) throw protocolViolation(name);
  return type ? value : value > 0;
}

/**
 * Writes properties, with their length, in the order in which the object has them.
 * @throws RangeError for one that may not stand here, and for a value that is out of range
 */
export function writeProperties(
  writer: FieldWriter,
  properties: Properties | undefined,
  context: PropertyContext,
): void {
  const start = writer.at;
  writer.integer('', 0, 1);
  for (const name in properties) {
    const value = properties[name as keyof Properties];
    if (value === undefined) continue;
    const rule = ruleOf.get(name);
    if (!mayStandIn(context, rule)) throw new RangeError(`${name} is no property of this packet`);
    for (const each of rule!.type < stringPair ? [value] : (value as readonly unknown[])) {
      writer.integer('', rule!.id, 1);
      writeValue(writer, rule!, each);
    }
  }
  writer.measure(start);
}

function writeValue(writer: FieldWriter, { name, type, zero }: PropertyRule, value: unknown): void {
  if (type === topicName) checkTopicName(value as string);
  if (type <= uint32) {
    writer.integer(name, Number(value), type || 1, zero ? 1 : 0, type <= bit ? 1 : undefined);
  } else if (type === variable) writer.variable(name, value as number);
  else if (type === binary) writer.binary(value as Uint8Array);
  else
    for (const part of type === stringPair ? (value as string[]) : [value as string])
      writer.string(part);
}

/** Authentication Data stands beside a method only. */
export function lacksMethod(properties: Properties): boolean {
  return (
    properties.authenticationData !== undefined && properties.authenticationMethod === undefined
  );
}
