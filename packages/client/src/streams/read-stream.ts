/** Reads a stream of a Godwit broker: its past messages, and then the live ones. */

import type { CallOptions } from '../call-options.ts';
import type { Client } from '../client.ts';
import { bytes, type Codec } from '../codec/codec.ts';
import type { Message } from '../message/message.ts';
import { checkedName, lastProperty } from './feed-names.ts';

/** Where reading begins. A `Date` and a time ago such as `-2h` name the first message since then. */
export type StreamStart =
  | 'earliest'
  | 'latest'
  | `-${number}${'s' | 'm' | 'h' | 'd'}`
  | Date
  | { readonly offset: number };

export interface ReadStreamOptions<T> extends CallOptions {
  /** Default: where a resumed session has stopped, and otherwise `latest`. */
  from?: StreamStart;
  /** A topic filter that narrows the stream. */
  filter?: string;
  /** Decodes `value`. Default: the bytes as they are. */
  codec?: Codec<T>;
}

export interface StreamEntry<T> {
  readonly topic: string;
  /** The decoded payload. Reading it throws if the codec refuses the payload. */
  readonly value: T;
  /** The message's number in the stream. */
  readonly offset: number;
  /** When the message reached the broker. */
  readonly time: Date;
  /** Messages before this one that retention deleted before they were read. */
  readonly skipped: number;
  readonly message: Message;
}

/** The entries of a stream, in order. Asking for the next one acknowledges the previous one. */
export interface StreamReader<T> extends AsyncIterable<StreamEntry<T>>, AsyncDisposable {
  /** Ends reading, and any loop over the entries. */
  unsubscribe(options?: CallOptions): Promise<void>;
}

/**
 * Subscribes to a stream with QoS 1. After a reconnect it continues behind the last entry, even if
 * the session was lost. With a stored session, call it right after `createClient`: the broker sends
 * as soon as the session resumes.
 *
 * ```ts
 * const readings = await readStream(client, 'readings', { from: '-2h', codec: json<Reading>() });
 * for await (const { time, value } of readings) console.log(time, value.celsius);
 * ```
 * @throws SubscribeError for an unknown stream, or without permission
 * @throws MqttError 'not-supported' before MQTT 5.0, where `Client.subscribe` still reads streams
 */
export async function readStream<T = Uint8Array>(
  client: Client,
  name: string,
  { from, filter, codec = bytes() as Codec<T>, ...call }: ReadStreamOptions<T> = {},
): Promise<StreamReader<T>> {
  const start = from === undefined ? '' : `@${startText(from)}`;
  const tail = filter === undefined ? '' : `/${filter}`;
  const wanted = `$stream/${checkedName(client, name)}${start}${tail}`;
  const subscription = await client.subscribe(wanted, { qos: 1, ...call });
  return {
    async *[Symbol.asyncIterator]() {
      for await (const message of subscription) yield entryOf(message, codec);
    },
    unsubscribe: options => subscription.unsubscribe(options),
    [Symbol.asyncDispose]: () => subscription[Symbol.asyncDispose](),
  };
}

function startText(from: StreamStart): string {
  if (typeof from === 'string') return from;
  return from instanceof Date ? from.toISOString() : `offset:${from.offset}`;
}

function entryOf<T>(message: Message, codec: Codec<T>): StreamEntry<T> {
  // The broker appends `skipped`, if there is a gap, and then `ts` and `offset`.
  const [name, count] = message.userProperties.at(-3) ?? [];
  let decoded: [T] | undefined;
  return {
    topic: message.topic,
    get value() {
      decoded ??= [codec.decode(message.payload)];
      return decoded[0];
    },
    offset: lastProperty(message, 'offset'),
    time: new Date(lastProperty(message, 'ts') / 1000),
    skipped: name === 'skipped' ? Number(count) : 0,
    message,
  };
}
