/** Answers requests by publishing a handler's result to each Response Topic. */

import type { Awaitable, CallOptions, SubscribeInit } from '../call-options.ts';
import type { Client } from '../client.ts';
import { warnFor } from '../listeners.ts';
import { hasExpired } from '../message/lifetime.ts';
import type { Message } from '../message/message.ts';
import type { Subscription } from '../message/subscription.ts';
import type { DeclaredSubscription } from '../options/options.ts';
import { errorText } from '../portable.ts';
import { respondingHandlers } from '../receiving/declared.ts';
import { Inbox } from '../receiving/inbox.ts';
import { fillLevels } from './fill-levels.ts';
import { failureProperties, ResponseError } from './request-error.ts';

export interface RespondInit extends Omit<SubscribeInit, 'ack'> {
  /** Requests handled at the same time. Default: 1. */
  concurrency?: number;
  /**
   * The topic levels with which a Response Topic must begin, such as `response/`. A level `+` stands
   * for the level that the request's topic has at that position, as in `tenants/+/response/`. Other
   * requests are ignored. Default: any topic, so a requester can make this client publish anywhere.
   */
  responsePrefix?: string;
  /** Gets the handler's exception, or the error of publishing the response. */
  onError?(error: unknown, request: Message): void;
}

export type RespondFunction = (request: Message) => Awaitable<Uint8Array | string>;

/**
 * Answers each request with the result of `answer`, or with an error if it throws. Only the text of
 * a `ResponseError` is disclosed. A request is acknowledged after its response. An expired request
 * is acknowledged without running `answer`.
 *
 * ```ts
 * await using responder = await respond(client, 'sum', request => String(sum(request.json())));
 * ```
 * @throws SubscribeError, MqttError like `Client.subscribe`
 */
export async function respond(
  client: Client,
  filter: string | readonly string[],
  answer: RespondFunction,
  options: RespondInit & CallOptions = {},
): Promise<Responder> {
  const { concurrency, onError, responsePrefix, ...init } = options;
  checkPrefix(responsePrefix);
  return new Responder(client, await client.subscribe(filter, init), answer, options);
}

/**
 * Makes an entry for the option `subscriptions` that answers requests like {@link respond}. It also
 * gets the requests that a persistent session has collected.
 *
 * ```ts
 * const subscriptions = [declareResponder('time', () => Date(), { qos: 1 })];
 * ```
 */
export function declareResponder(
  filter: string | readonly string[],
  answer: (request: Message, client: Client) => Awaitable<Uint8Array | string>,
  { onError, responsePrefix, ...init }: RespondInit = {},
): DeclaredSubscription {
  if (typeof answer !== 'function')
    throw new TypeError('declareResponder needs a filter, and then a function');
  checkPrefix(responsePrefix);
  const handle = (request: Message, client: Client): Promise<void> =>
    answerRequest(client, request, () => answer(request, client), { onError, responsePrefix });
  respondingHandlers.add(handle);
  return { ...init, filter, handle };
}

/** Answers requests until the client gives up or it is disposed of, which unsubscribes. */
export class Responder implements AsyncDisposable {
  /** Requests answered with the handler's result. */
  answered: number;
  /** Requests whose handler threw, or whose response could not be published. */
  failed: number;
  /** Messages without a Response Topic, or with one outside `responsePrefix`. They do not reach the handler. */
  ignored: number;
  /** Requests that had expired when their turn came. They do not reach the handler. */
  expired: number;
  readonly #closed: Promise<unknown>;
  readonly #subscription: Subscription;

  constructor(
    client: Client,
    subscription: Subscription,
    answer: RespondFunction,
    { concurrency, ...init }: RespondInit,
  ) {
    this.answered = 0;
    this.failed = 0;
    this.ignored = 0;
    this.expired = 0;
    this.#subscription = subscription;
    if (subscription instanceof Inbox) {
      subscription.role = 'responder';
      subscription.isWatched = false;
    }
    this.#closed = subscription
      .each(request => answerRequest(client, request, answer, init, this), { concurrency })
      .catch(error => error);
  }

  /** Resolves when the responder has ended, with the error if there was one. */
  get closed(): Promise<unknown> {
    if (this.#subscription instanceof Inbox) this.#subscription.isWatched = true;
    return this.#closed;
  }

  /** Keeps Vue from wrapping the object in a proxy, which cannot reach private fields. */
  get [Symbol.toStringTag](): string {
    return 'Responder';
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#subscription[Symbol.asyncDispose]();
  }
}

function checkPrefix(prefix: unknown): void {
  if (prefix === undefined || (typeof prefix === 'string' && !/^$|#|[^/]\+|\+[^/]/.test(prefix)))
    return;
  throw new TypeError(
    `responsePrefix is ${JSON.stringify(prefix)}; expected levels such as "response/", without #`,
  );
}

/** Publishes the response to one request, and counts the outcome. */
async function answerRequest(
  client: Client,
  request: Message,
  answer: RespondFunction,
  { onError, responsePrefix }: RespondInit,
  counts: Pick<Responder, 'answered' | 'failed' | 'ignored' | 'expired'> = {
    answered: 0,
    failed: 0,
    ignored: 0,
    expired: 0,
  },
): Promise<void> {
  const { responseTopic, correlationData, qos, expiryMs } = request;
  if (responseTopic === undefined) {
    counts.ignored += 1;
    warnFor(
      client,
      'ignored',
      `a responder dropped a message on ${JSON.stringify(request.topic)}, which has no response topic; send requests with a Requester`,
    );
    return;
  }
  const prefix = responsePrefix && fillLevels(responsePrefix.replace(/\/?$/, '/'), request.topic);
  if (prefix && !`${responseTopic}/`.startsWith(prefix)) {
    counts.ignored += 1;
    warnFor(
      client,
      'responsePrefix',
      `a responder dropped a request whose response topic ${JSON.stringify(responseTopic)} is outside ${JSON.stringify(prefix)}`,
    );
    return;
  }
  if (hasExpired(request)) {
    counts.expired += 1;
    return;
  }
  let payload: Uint8Array | string;
  let thrown: { error: unknown } | undefined;
  try {
    payload = await answer(request);
  } catch (error) {
    thrown = { error };
    // Other errors may contain internal details.
    payload = error instanceof ResponseError ? error.message : 'the responder failed';
  }
  const userProperties = thrown === undefined ? undefined : failureProperties;
  const init = { qos, correlationData, expiryMs };
  try {
    await client.publish(responseTopic, payload, { ...init, userProperties });
  } catch (error) {
    thrown ??= { error };
    // The response may be too large or invalid. A short error spares the requester its timeout.
    const failure = { ...init, userProperties: failureProperties };
    await client.publish(responseTopic, 'the response could not be sent', failure).catch(() => {});
  }
  counts[thrown ? 'failed' : 'answered'] += 1;
  if (!thrown) return;
  if (onError) onError(thrown.error, request);
  else if (!(thrown.error instanceof ResponseError) && client.state === 'connected') {
    warnFor(
      client,
      'responder',
      `a responder failed on ${JSON.stringify(request.topic)} (${errorText(thrown.error)}); give it an onError to learn of each case`,
    );
  }
}
