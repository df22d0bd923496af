/**
 * Decides whether a client may subscribe to a filter. A SUBSCRIBE and a question about one, such as
 * `godwit explain`, both come here, so their answers cannot differ.
 */
import { parseTopicFilter, type QoS, ReasonCode, type UserProperty } from '@godwit/protocol';
import { isPending, subackCode } from '../hooks/answers.ts';
import type { Awaitable, SubscribeAnswer, SubscribeRequest } from '../hooks/hook-types.ts';
import { mountFilter } from '../routing/mount-point.ts';
import type { Router } from '../routing/router.ts';
import type { Features } from '../settings/features.ts';
import type { Limits } from '../settings/limits.ts';
import type { FeedRequest, Feeds } from '../streams/feeds.ts';

export interface DecisionContext {
  readonly limits: Limits;
  readonly features: Features;
  readonly router: Router;
  readonly feeds: Feeds | null;
}

/** What a client's filter means to the broker. */
export interface FilterMeaning {
  /** The filter under which the session keeps the subscription, with the mount point. */
  readonly filter: string;
  /** Present if the filter names a stream or a work queue. */
  readonly feed?: FeedRequest;
}

/** Asks the access rules about one filter. */
export type Authorize = (request: SubscribeRequest) => Awaitable<SubscribeAnswer>;

/**
 * @param filter as the client has sent it, after rewriting
 * @param userProperties those of the SUBSCRIBE, which streams and work queues read
 */
export function meaningOf(
  { feeds }: Pick<DecisionContext, 'feeds'>,
  mountPoint: string,
  filter: string,
  userProperties: readonly UserProperty[] = [],
): FilterMeaning {
  const feed = feeds?.request(filter, mountPoint, userProperties);
  return feed ? { filter: feed.filter, feed } : { filter: mountFilter(mountPoint, filter) };
}

/** The reason code for a filter that no client may use, because it is invalid, unsupported or too large. */
export function filterRefusal(context: DecisionContext, filter: string): number | undefined {
  const parsed = parseTopicFilter(filter);
  if (parsed === null) return ReasonCode.topicFilterInvalid;
  if (context.router.isPrivate(parsed.filter)) return ReasonCode.notAuthorized;
  const { limits, features } = context;
  if (parsed.share !== null && !features.sharedSubscriptions) {
    return ReasonCode.sharedSubscriptionsNotSupported;
  }
  if (parsed.hasWildcard && !features.wildcardSubscriptions) {
    return ReasonCode.wildcardSubscriptionsNotSupported;
  }
  const isTooLong = Buffer.byteLength(filter) > limits.filterBytesMax;
  const levelsMax = limits.topicLevelsMax;
  const isTooDeep = filter.length >= levelsMax && parsed.filter.split('/').length > levelsMax;
  return isTooLong || isTooDeep ? ReasonCode.topicFilterInvalid : undefined;
}

/**
 * Asks for each right that a subscription needs. A stream or a work queue needs two: one for its
 * name, and one for its topics.
 *
 * @param authorize undefined allows everything
 * @returns the granted QoS, or the reason code of a refusal
 */
export function decideSubscription(
  { limits }: DecisionContext,
  { filter, feed }: FilterMeaning,
  qos: QoS,
  authorize: Authorize | undefined,
): Awaitable<number> {
  // A client may request any QoS, but gets at most `maximumQoS`. [MQTT-3.2.2-10]
  const granted = Math.min(qos, limits.maximumQoS) as QoS;
  if (feed === undefined) return ask(authorize, { filter, qos }, granted);
  const asked = feed.permissionFilters.map(async one =>
    ask(authorize, { filter: one, qos }, granted),
  );
  return Promise.all(asked).then(async codes => {
    const refused = codes.find(code => code >= 0x80);
    if (refused !== undefined) return refused;
    const lowest = Math.min(1, ...codes);
    return (await feed.prepare(lowest)) ? lowest : ReasonCode.topicFilterInvalid;
  });
}

function ask(
  authorize: Authorize | undefined,
  request: SubscribeRequest,
  granted: QoS,
): Awaitable<number> {
  if (authorize === undefined) return granted;
  const code = (answer: SubscribeAnswer): number => subackCode(answer, granted);
  try {
    const answer = authorize(request);
    return isPending(answer) ? answer.then(code) : code(answer);
  } catch (error) {
    // Reject instead of throwing, so that the pending answers for other filters are handled too.
    return Promise.reject(error);
  }
}
