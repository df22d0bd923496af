/** Checks the arguments of `Broker.publish`, which plain JavaScript may call with anything. */
import { isValidTopicName } from '@godwit/protocol';
import type { MessageInit } from '../message/encode-message.ts';
import type { PublishOptions } from './broker-options.ts';

/** @throws TypeError or RangeError that names the wrong argument */
export function publishArguments(
  topic: string,
  payload: Uint8Array | string,
  options: PublishOptions,
): MessageInit {
  if (typeof topic !== 'string') {
    throw wrongType('topic', topic, 'a string, as in publish(topic, payload, { qos, retain })');
  }
  if (!isValidTopicName(topic)) {
    throw new RangeError('topic: expected 1 to 65,535 bytes without U+0000, + and #');
  }
  if (typeof options !== 'object' || options === null) {
    throw wrongType('options', options, 'an object, such as { qos: 1 }');
  }
  const { qos = 0, retain = false, properties } = options;
  if (qos !== 0 && qos !== 1 && qos !== 2) {
    throw new RangeError(`qos: is ${JSON.stringify(qos)}, expected 0, 1 or 2`);
  }
  const userProperties = properties?.userProperties ?? [];
  if (!(Symbol.iterator in Object(userProperties))) {
    throw wrongType('properties.userProperties', userProperties, 'an array of [name, value]');
  }
  return { topic, payload: payloadBytesOf(payload), qos, retain, properties };
}

/** The messages of `Broker.publishDurably`. A program without types may give text, or leave the flags out. */
export function durableArguments(messages: readonly MessageInit[]): MessageInit[] {
  if (!Array.isArray(messages))
    throw wrongType('messages', messages, 'an array, such as [{ topic, payload, qos, retain }]');
  return messages.map(one => {
    const { topic, payload, qos } = one;
    return payload instanceof Uint8Array && qos !== undefined
      ? one
      : publishArguments(topic, payload, one);
  });
}

/** @throws TypeError unless the payload is text or bytes */
export function payloadBytesOf(payload: unknown): Uint8Array {
  if (typeof payload === 'string') return new TextEncoder().encode(payload);
  if (payload instanceof Uint8Array) return payload;
  // Includes a Uint8Array of another realm, as under Jest.
  if (ArrayBuffer.isView(payload)) {
    return new Uint8Array(payload.buffer, payload.byteOffset, payload.byteLength);
  }
  if (Array.isArray(payload) && payload.every(isByte)) return Uint8Array.from(payload);
  throw wrongType('payload', payload, 'a string or a Uint8Array');
}

function isByte(value: unknown): boolean {
  return typeof value === 'number' && (value & 0xff) === value;
}

function wrongType(name: string, value: unknown, expected: string): TypeError {
  const type = value === null ? 'null' : typeof value;
  return new TypeError(`${name}: has type ${type}, expected ${expected}`);
}
