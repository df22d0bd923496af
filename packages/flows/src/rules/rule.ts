/** What a flow makes of one message. A rule has no state and does no I/O. */
import { isValidTopicName, type PublishProperties } from '@godwit/protocol';
import type { RemoteKind } from '../remotes/remote.ts';
import { parseEndpoint } from './endpoint.ts';
import { formatJson, isJsonObject } from './exact-json.ts';
import { Expression, MissingFieldError, RuleSyntaxError } from './expression.ts';
import { parseTemplate, shapeOf, type Template } from './template.ts';
import { type FlowMessage, Variables } from './variables.ts';

/** The keys of a flow that hold expressions. */
export interface RuleTexts {
  readonly to: string;
  readonly when?: string | undefined;
  readonly payload?: string | undefined;
  readonly key?: string | undefined;
  readonly changed?: string | undefined;
}

export interface Sent {
  readonly result: 'sent';
  readonly place: string;
  readonly key: string;
  readonly payload: Uint8Array;
  readonly properties: PublishProperties;
  /** The value of `changed` as JSON; null without that key, and for a deletion. */
  readonly changed: string | null;
}

export type Verdict = Sent | { readonly result: 'filtered' | 'dead'; readonly reason: string };

export class Rule {
  readonly template: Template;
  /** The target's place, with each expression written `{}`. */
  readonly shape: string;
  /** The place is an MQTT topic, here or at a remote. */
  readonly isTopic: boolean;
  readonly #replaces: boolean;
  readonly #escape: ((value: string) => string) | undefined;
  readonly #when: Expression | null;
  readonly #payload: Expression | null;
  readonly #key: Expression | null;
  readonly #changed: Expression | null;

  /**
   * @param kind the kind of the target; null for this broker
   * @throws RuleSyntaxError
   */
  constructor(texts: RuleTexts, kind: RemoteKind | null) {
    const compile = (key: keyof RuleTexts): Expression | null =>
      texts[key] ? new Expression(key, texts[key]) : null;
    const { place } = parseEndpoint(texts.to);
    this.template = parseTemplate(place, texts.to.length - place.length);
    this.shape = shapeOf(this.template);
    this.isTopic = kind === null || kind.schemes.includes('mqtt');
    this.#replaces = kind?.replaces?.(this.shape) ?? false;
    this.#escape = kind?.escape;
    this.#when = compile('when');
    this.#payload = compile('payload');
    this.#key = compile('key');
    this.#changed = compile('changed');
    if (this.#when !== null && !['bool', 'dyn'].includes(this.#when.type)) {
      throw new RuleSyntaxError('when', 0, `expected true or false, found ${this.#when.type}`);
    }
  }

  /** Whether the message takes the place of an earlier one at the target. */
  replaces({ retain }: Pick<FlowMessage, 'retain'>): boolean {
    return this.#replaces || (this.isTopic && retain);
  }

  apply(message: FlowMessage): Verdict {
    const variables = new Variables(message);
    try {
      const reason = this.#mismatch(message, variables);
      return reason === null ? this.#send(message, variables) : { result: 'filtered', reason };
    } catch (error) {
      return { result: 'dead', reason: (error as Error).message };
    }
  }

  /** The key of a dead letter: the topic, if `key` fails too. */
  keyOf(message: FlowMessage): string {
    try {
      return this.#key?.evaluate(new Variables(message), toText) ?? message.topic;
    } catch {
      return message.topic;
    }
  }

  /** Why `when` rejects the message; null if it matches. */
  #mismatch(message: FlowMessage, variables: Variables): string | null {
    try {
      return this.#when?.evaluate(variables, toBoolean) === false ? 'when: is false' : null;
    } catch (error) {
      if (error instanceof MissingFieldError) return error.message;
      if (!isDeletion(message)) throw error;
      return this.replaces(message) ? null : 'when: a deletion has no payload';
    }
  }

  #send(message: FlowMessage, variables: Variables): Sent {
    const place = this.#place(variables);
    const key = this.#key?.evaluate(variables, toText) ?? message.topic;
    let { payload, properties } = message;
    let changed: string | null = null;
    if (!isDeletion(message)) {
      changed = this.#changed?.evaluate(variables, formatJson) ?? null;
      const made = this.#payload?.evaluate(variables, toPayload);
      if (made !== undefined) {
        const { contentType: _type, payloadFormatIndicator: _format, ...rest } = properties;
        payload = made.bytes;
        properties = made.isJson ? { ...rest, contentType: 'application/json' } : rest;
      }
    }
    return { result: 'sent', place, key, payload, properties, changed };
  }

  #place(variables: Variables): string {
    let place = '';
    for (const part of this.template) {
      if (typeof part === 'string') place += part;
      else {
        const value = part.evaluate(variables, toText);
        place += this.#escape?.(value) ?? value;
      }
    }
    if (!this.isTopic) return place;
    if (!isValidTopicName(place)) throw new Error('to: the result is not a valid topic');
    if (place.startsWith('$') && !this.shape.startsWith('$')) {
      throw new Error('to: a topic may start with "$" only if `to` spells it out');
    }
    return place;
  }
}

/** Whether the message deletes a retained message. */
export function isDeletion({ retain, payload }: FlowMessage): boolean {
  return retain && payload.length === 0;
}

function toBoolean(value: unknown): boolean {
  if (typeof value !== 'boolean') throw new Error('the result is not true or false');
  return value;
}

function toText(value: unknown): string {
  if (typeof value === 'string') return value;
  if (value === null || Array.isArray(value) || isJsonObject(value)) {
    throw new Error('the result is not a text or a number');
  }
  return formatJson(value).replaceAll('"', '');
}

function toPayload(value: unknown): { bytes: Uint8Array; isJson: boolean } {
  if (value instanceof Uint8Array) return { bytes: value, isJson: false };
  const isJson = typeof value !== 'string';
  return { bytes: Buffer.from(isJson ? formatJson(value) : value), isJson };
}
