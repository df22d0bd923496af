/** A session's subscriptions, as inferred from the packets exchanged. */
import { parseTopicFilter, type QoS, topicMatchesFilter } from '@godwit/protocol';
import { never, type Published } from './published.ts';

/** One SUBSCRIBE for a filter. */
export interface Request {
  readonly qos: QoS;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  readonly retainHandling: 0 | 1 | 2;
  /** The Subscription Identifier; 0: none. */
  readonly identifier: number;
  /** Event number of the SUBSCRIBE. */
  readonly from: number;
  /** Event number of the SUBACK that granted the request. */
  grantedAt: number;
  /** All homes have had the time to send their retained messages for the request. */
  isFed?: boolean;
  /** How often the session's home has crashed before that, and so begun those messages again. */
  restarts?: number;
}

/** From a first SUBSCRIBE to the end of the subscription. */
export class SubscriptionModel {
  readonly filter: string;
  readonly isShared: boolean;
  readonly requests: Request[];
  /**
   * Event number of an UNSUBSCRIBE or refused renewal, after which the subscription may be gone.
   */
  leavingAt: number;
  /** The subscription is leaving because of an UNSUBSCRIBE. */
  isUnsubscribed = false;
  /** Event number of the UNSUBACK. */
  goneAt: number;
  readonly #filter: string;

  constructor(filter: string, request: Request) {
    const parsed = parseTopicFilter(filter)!;
    this.filter = filter;
    this.isShared = parsed.share !== null;
    this.requests = [request];
    this.leavingAt = never;
    this.goneAt = never;
    this.#filter = parsed.filter;
  }

  get from(): number {
    return this.requests[0].from;
  }

  matches(topic: string): boolean {
    return topicMatchesFilter(topic, this.#filter);
  }

  /** The requests that may have been in force between two events. */
  during(from: number, to: number): Request[] {
    if (this.goneAt < from) return [];
    return this.requests.filter((request, i) => {
      const next = this.requests.slice(i + 1);
      return request.from <= to && !next.some(({ grantedAt }) => grantedAt < from);
    });
  }

  /**
   * Whether one of {@link during} was in force all the time.
   * @param to an UNSUBSCRIBE after this event does not count
   */
  isSure(from: number, to: number = never): boolean {
    const hasStayed = this.leavingAt === never || (this.isUnsubscribed && this.leavingAt > to);
    return hasStayed && this.requests.some(({ grantedAt }) => grantedAt < from);
  }
}

/** A copy of a message, for all subscriptions of a session that have one identifier. */
export interface Copy {
  /** The identifier of each matching subscription, leaving out 0. */
  readonly identifiers: number[];
  qosMin: number;
  qosMax: number;
}

/** How a message may, and must, be delivered to a session. */
export interface Entitlement {
  /** Copies that may come, not counting those of shared subscriptions. */
  readonly copies: number;
  /** The number of shared subscriptions that may deliver the message. */
  readonly shares: number;
  /** At least one copy must have this QoS. */
  readonly qosMin: number;
  /** Lowest and highest QoS that any copy may have. */
  readonly qosLowest: number;
  readonly qosMax: number;
  /** The copies from unshared subscriptions; null if they are uncertain. */
  readonly own: readonly Copy[] | null;
  /** Whether delivery is required, because an unshared subscription existed throughout. */
  readonly isSure: boolean;
}

/**
 * @param clientId of the session
 * @param keptAt an UNSUBSCRIBE after this event leaves the message owed
 */
export function entitlement(
  subscriptions: readonly SubscriptionModel[],
  message: Published,
  clientId: string,
  keptAt: number = never,
): Entitlement {
  const { topic, publisher, qos, firstIn, lastIn, doneAt } = message;
  const own = new Map<number, Copy>();
  let isCertain = true;
  let shares = 0;
  let isSure = false;
  let qosMin = 0;
  let qosLowest: number = qos;
  let qosMax = 0;
  for (const subscription of subscriptions) {
    if (!subscription.matches(topic)) continue;
    const { isShared } = subscription;
    // A message that another member cannot take may be reassigned here at any time.
    const possible = subscription.during(firstIn, isShared ? never : doneAt);
    const requests = possible.filter(({ noLocal }) => !noLocal || publisher !== clientId);
    if (requests.length === 0) continue;
    const levels = requests.map(request => Math.min(qos, request.qos));
    const [lowest, highest] = [Math.min(...levels), Math.max(...levels)];
    qosMax = Math.max(qosMax, highest);
    qosLowest = Math.min(qosLowest, lowest);
    if (isShared) {
      shares += 1;
      continue;
    }
    const isAlways = subscription.isSure(firstIn, keptAt) && subscription.isSure(lastIn, keptAt);
    if (possible.length > 1 || !isAlways) isCertain = false;
    const copies = requests.map(({ identifier }) => {
      const copy = own.get(identifier) ?? { identifiers: [], qosMin: 0, qosMax: 0 };
      own.set(identifier, copy);
      if (identifier !== 0) copy.identifiers.push(identifier);
      copy.qosMax = Math.max(copy.qosMax, highest);
      return copy;
    });
    if (!isAlways || subscription.requests.some(({ noLocal }) => noLocal)) continue;
    isSure = true;
    qosMin = Math.max(qosMin, lowest);
    for (const copy of copies) copy.qosMin = Math.max(copy.qosMin, lowest);
  }
  return {
    copies: own.size,
    shares,
    qosMin: shares === 0 ? qosMin : 0,
    qosLowest: shares === 0 ? qosLowest : 0,
    qosMax,
    own: isCertain && shares === 0 ? [...own.values()] : null,
    isSure,
  };
}
