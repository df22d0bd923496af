/**
 * Checks payloads against their topics' schemas. A message that does not match is marked or refused,
 * and a client's refused message is published below `$rejected/`.
 */
import { ReasonCode, type UserProperty } from '@godwit/protocol';
import { publishedMessage } from '../hooks/hook-arguments.ts';
import { type Turns, Work } from '../load/turns.ts';
import { encodeUserProperties, type MessageInit } from '../message/encode-message.ts';
import { Message } from '../message/message.ts';
import type { Metrics } from '../metrics/metrics.ts';
import { isStampName } from '../publishing/stamper.ts';
import type { RefusalLog } from '../refusals/refusal-log.ts';
import { isReserved } from '../routing/reserved-topic.ts';
import type { Router } from '../routing/router.ts';
import { Rejection, type Sender, type Step, type StepSource } from '../routing/steps.ts';
import { printable } from '../routing/topic-text.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { type PayloadSchema, PayloadSchemas } from './payload-schemas.ts';

interface SchemaContext {
  readonly clock: SteadyClock;
  readonly metrics: Metrics;
  readonly refusals: RefusalLog;
  readonly router: Router;
  readonly turns: Turns;
}

const rejectedPrefix = '$rejected/';
/** Upper bound on an error before escaping, in characters. */
const errorLengthMax = 200;
const topicBytesMax = 65_535;

export class SchemaChecks implements StepSource {
  readonly #context: SchemaContext;
  /** Null if there are no schemas. */
  #schemas: PayloadSchemas | null = null;
  #steps = new Map<PayloadSchema, Step>();

  constructor(context: SchemaContext) {
    this.#context = context;
  }

  get all(): readonly PayloadSchema[] {
    return this.#schemas?.all ?? [];
  }

  /** @throws RangeError for an invalid schema; nothing changes then */
  replace(schemas: readonly PayloadSchema[]): void {
    const { router } = this.#context;
    this.#schemas = schemas.length === 0 ? null : new PayloadSchemas(schemas, router.hashSeed);
    this.#steps = new Map(
      schemas.map(schema => [
        schema,
        { before: (message, sender) => this.#check(schema, message, sender) },
      ]),
    );
    if (this.#schemas === null) router.release(rejectedPrefix);
    else router.reserve(rejectedPrefix, 'readable');
    router.resetRoutes();
  }

  stepFor(topic: string): Step | null {
    const schema = this.#schemaOf(topic);
    return schema && this.#steps.get(schema)!;
  }

  /** The refusal that a message would get; null if it would be delivered. Nothing is counted. */
  predict(topic: string, payload: Uint8Array, retain: boolean): Rejection | null {
    const schema = this.#schemaOf(topic);
    if (schema === null || schema.onMismatch === 'mark') return null;
    const error = errorOf(schema, payload, retain);
    return error === null ? null : rejection(schema, error, null);
  }

  /** The schema that applies to a topic. The broker's own topics have none. */
  #schemaOf(topic: string): PayloadSchema | null {
    if (this.#schemas === null || isReserved(topic) || this.#context.router.isClosed(topic))
      return null;
    return this.#schemas.of(topic);
  }

  #check(schema: PayloadSchema, message: Message, sender: Sender): Message | Rejection {
    const { clock, turns, metrics, refusals } = this.#context;
    const isClient = sender.kind === 'client';
    const sinceMs = isClient ? clock.monotonicMs() : 0;
    const error = errorOf(schema, message.payload, message.retain);
    if (isClient) turns.add((clock.monotonicMs() - sinceMs) * 1000);
    if (error === null) return message;
    if (isClient) turns.add(Work.mismatch);
    // A will has passed the schema of its CONNECT, and nobody can correct it now.
    const isRefused = schema.onMismatch !== 'mark' && sender.kind !== 'will';
    if (isRefused) metrics.schemaRefused += 1;
    else metrics.schemaMarked += 1;
    const { topic } = message;
    const client = sender.kind === 'program' ? { clientId: '' } : sender.client;
    const detail = `${isRefused ? '' : 'delivered with a mark; '}${errorText(schema, error)}`;
    refusals.note(client, { cause: 'schema', topic, detail });
    refusals.add('publish', 'schema', client, topic);
    if (!isRefused) return marked(message, error);
    return rejection(schema, error, isClient ? rejectedCopy(message, error) : null);
  }
}

/** The first error, short and printable; null if the payload matches or only removes a retained message. */
function errorOf(schema: PayloadSchema, payload: Uint8Array, retain: boolean): string | null {
  const error = retain && payload.length === 0 ? null : schema.check(payload);
  return error === null ? null : printable(error, errorLengthMax);
}

function errorText({ name }: PayloadSchema, error: string): string {
  return `schema ${name}: ${error}`;
}

function rejection(schema: PayloadSchema, error: string, copy: MessageInit | null): Rejection {
  return new Rejection(
    ReasonCode.payloadFormatInvalid,
    error,
    errorText(schema, error),
    copy,
    schema.onMismatch === 'disconnect',
  );
}

/** A copy of a message with the user property `schema-error`. */
function marked(message: Message, error: string): Message {
  const copy = new Message('live');
  copy.setWithProperties(message, encodeUserProperties([['schema-error', error]]));
  copy.expiresAtMs = message.expiresAtMs;
  copy.account = message.account;
  return copy;
}

/** The copy of a refused message for `$rejected/`; null if its topic would be too long. */
function rejectedCopy(message: Message, error: string): MessageInit | null {
  if (rejectedPrefix.length + message.topicEnd - message.topicStart > topicBytesMax) return null;
  const { topic, payload, qos, properties: all = {} } = publishedMessage(message);
  const { messageExpiryInterval: _, userProperties: given = [], ...properties } = all;
  const userProperties: UserProperty[] = [
    ...given.filter(([name]) => name !== 'reason' && !isStampName(name)),
    ['reason', error],
    ['$clientid', message.publisher],
  ];
  return {
    topic: rejectedPrefix + topic,
    payload,
    qos,
    retain: false,
    properties: { ...properties, userProperties },
  };
}
