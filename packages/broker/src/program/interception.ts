/** Makes the hook `interceptPublish` a step of the topics that it names. */
import { isUtf8 } from 'node:buffer';
import { PacketType, topicMatchesFilter } from '@godwit/protocol';
import { decodePublishProperties } from '@godwit/protocol/internal';
import { isThenable } from '@godwit/runtime';
import { readClient } from '../format/stored-client.ts';
import { refusalOf } from '../hooks/answers.ts';
import { hookClient } from '../hooks/hook-arguments.ts';
import type { HookRunner } from '../hooks/hook-runner.ts';
import type { Refusal } from '../hooks/hook-types.ts';
import type { AsyncHooks, Interceptor } from '../hooks/hooks.ts';
import type { Turns } from '../load/turns.ts';
import { encodeMessage } from '../message/encode-message.ts';
import type { Message } from '../message/message.ts';
import type { Metrics } from '../metrics/metrics.ts';
import { payloadBytesOf } from '../options/publish-arguments.ts';
import { causeOf } from '../refusals/causes.ts';
import type { RefusalLog } from '../refusals/refusal-log.ts';
import { isReserved } from '../routing/reserved-topic.ts';
import type { Router } from '../routing/router.ts';
import { Rejection, type Sender, type Step, type StepSource } from '../routing/steps.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import { LocalMessage } from './local-message.ts';

interface InterceptContext {
  readonly clock: SteadyClock;
  readonly hooks: AsyncHooks;
  readonly hookRunner: HookRunner;
  readonly metrics: Metrics;
  readonly refusals: RefusalLog;
  readonly router: Router;
  readonly turns: Turns;
}

/** The fields of a message that the hook cannot change. */
const fixedFields = ['topic', 'qos', 'retain', 'properties'] as const;
const allFields = [...fixedFields, 'payload'] as const;

/** One source of steps for each function of the hook. */
export function interceptions(context: InterceptContext): StepSource[] {
  const { hooks } = context;
  const given = hooks.interceptPublish ?? {};
  if (typeof given === 'function') return [new Interception(context, null, given.bind(hooks))];
  return Object.entries(given).map(([filter, hook]) => new Interception(context, filter, hook));
}

class Interception implements StepSource, Step {
  readonly #context: InterceptContext;
  /** Null stands for every topic, including those that begin with `$`. */
  readonly #filter: string | null;
  readonly #hook: Interceptor;

  constructor(context: InterceptContext, filter: string | null, hook: Interceptor) {
    this.#context = context;
    this.#filter = filter;
    this.#hook = hook;
  }

  stepFor(topic: string): Step | null {
    if (isReserved(topic) || this.#context.router.isClosed(topic)) return null;
    return this.#filter === null || topicMatchesFilter(topic, this.#filter) ? this : null;
  }

  /** @throws the hook's error, or a TypeError for an invalid answer */
  before(message: Message, sender: Sender): Message | Rejection {
    const { clock, turns, hookRunner } = this.#context;
    const client = sender.kind === 'program' ? null : sender.client;
    const shown = new LocalMessage(message);
    const { topic, qos, retain, properties, payload } = shown;
    const original = { topic, qos, retain, properties, payload };
    const sinceMs = clock.monotonicMs();
    const answer = this.#ask(sender, shown);
    if (sender.kind === 'client') turns.add((clock.monotonicMs() - sinceMs) * 1000);
    if (answer === true) {
      const assigned = allFields.find(name => shown[name] !== original[name]);
      if (assigned !== undefined) throw wrongAnswer(`assigned to message.${assigned}`);
      return message;
    }
    if (isThenable(answer)) {
      hookRunner.watch('interceptPublish', client, answer);
      throw wrongAnswer('answered with a promise');
    }
    if (answer !== false && (typeof answer !== 'object' || answer === null))
      throw wrongAnswer(`answered with ${answer === null ? 'null' : typeof answer}`);
    if (answer === false || 'reasonCode' in answer)
      return this.#refuse(topic, sender, refusalOf(answer, PacketType.puback)!);
    const changed = fixedFields.find(
      name => name in answer && Reflect.get(answer, name) !== original[name],
    );
    if (changed !== undefined) throw wrongAnswer(`cannot change ${changed}`);
    if (answer.payload === undefined) throw wrongAnswer('answered with another object');
    return withPayload(message, payloadBytesOf(answer.payload));
  }

  #ask(sender: Sender, message: LocalMessage): ReturnType<Interceptor> {
    const hook = this.#hook;
    if (sender.kind === 'program') return hook(null, message);
    const { restored, client, owner } = sender;
    if (restored === undefined) return hook(hookClient(client), message);
    const stored = restored.storedClient && readClient(restored.storedClient);
    try {
      return hook(stored?.client ?? { ...client, username: owner ?? undefined }, message);
    } catch (error) {
      if (stored?.isWhole || !(error instanceof TypeError)) throw error;
      // The hook has missed a part of the client, but it must handle a message without a client.
      return hook(null, message);
    }
  }

  #refuse(topic: string, sender: Sender, { reasonCode, reasonString }: Refusal): Rejection {
    const { metrics, refusals } = this.#context;
    const client = sender.kind === 'program' ? { clientId: '' } : sender.client;
    const detail = 'the hook interceptPublish refused the message';
    metrics.publishesUnauthorized += 1;
    refusals.note(client, { topic, detail });
    refusals.add('publish', causeOf(reasonCode), client, topic);
    return new Rejection(reasonCode, reasonString, detail, null);
  }
}

function wrongAnswer(what: string): TypeError {
  return new TypeError(
    `interceptPublish: ${what}; return true, false, { payload } or { reasonCode } at once`,
  );
}

function withPayload(message: Message, payload: Uint8Array): Message {
  const { topic, qos, retain } = message;
  const properties = { ...decodePublishProperties(message) };
  // A subscriber may disconnect over a payload that is wrongly declared as text.
  if (properties.payloadFormatIndicator === 1 && !isUtf8(payload))
    properties.payloadFormatIndicator = undefined;
  const copy = encodeMessage({ topic, qos, retain, payload, properties }, message.publisher);
  copy.expiresAtMs = message.expiresAtMs;
  copy.account = message.account;
  return copy;
}
