/**
 * All limits of the broker, with their defaults. Each comment says what happens at the limit and
 * names the metric that counts it. The comments are also the help texts of the configuration.
 */

import type { Metrics } from '../metrics/metrics.ts';

export interface Limits {
  /** Open connections. Further ones are closed unanswered (`connectionsRefused`). */
  connectionsMax: number;
  /**
   * Open connections per address; 0: no limit. Further ones are closed unanswered
   * (`connectionsRefusedAddress`). An IPv6 /64 counts as one address.
   */
  connectionsPerAddressMax: number;
  /**
   * Connected clients per user name; 0: no limit. Further ones are refused with 0x97
   * (`connectionsRefusedUsername`).
   */
  connectionsPerUsernameMax: number;
  /**
   * New connections per second; 0: no limit. Further ones are refused with 0x9F
   * (`connectsRefusedRate`).
   */
  connectsPerSecond: number;
  /**
   * New connections per second from one address; 0: no limit. Further ones are refused with 0x9F
   * (`connectsRefusedRate`).
   */
  connectsPerSecondPerAddress: number;
  /** Addresses whose connection rate is tracked. At the limit the oldest is evicted. */
  addressesMax: number;
  /**
   * Messages per second that one client may publish; 0: no limit. The broker slows down reading
   * from a faster client (`publishersPaused`). If `publishRatePolicy` is `refuse`, it answers 0x97
   * instead, or disconnects with 0x96 for QoS 0 and before MQTT 5.0 (`publishesRefusedRate`).
   */
  publishMessagesPerSecond: number;
  /**
   * Bytes of PUBLISH packets per second that one client may send; 0: no limit. It is enforced like
   * `publishMessagesPerSecond`.
   */
  publishBytesPerSecond: number;
  /**
   * Filters per second that one client may subscribe to; 0: no limit. The broker slows down reading
   * from a faster client (`publishersPaused`).
   */
  subscribesPerSecond: number;
  /** The burst that each rate limit allows after an idle period, in milliseconds of that rate. */
  rateBurstMs: number;
  /** Active bans. At the limit, `ban` throws. */
  bansMax: number;
  /**
   * CONNECTs per client identifier within `flappingWindowSeconds`; 0: no limit. The next one is
   * refused with 0x8A, and the identifier is banned for `flappingBanSeconds` (`clientsFlapping`).
   */
  flappingConnectsMax: number;
  /** The window for `flappingConnectsMax`, in seconds. */
  flappingWindowSeconds: number;
  /** Seconds for which a client is banned when it exceeds `flappingConnectsMax`. */
  flappingBanSeconds: number;
  /** Client identifiers tracked for `flappingConnectsMax`. At the limit the oldest is evicted. */
  flappingClientsMax: number;
  /** Milliseconds that a new connection has to complete its CONNECT before it is closed. */
  connectTimeoutMs: number;
  /** Bytes of one packet after CONNACK. A larger packet closes the connection with 0x95. */
  packetBytesMax: number;
  /**
   * Bytes of one payload from a client. A larger message is dropped and answered with 0x97; before 5.0
   * it is acknowledged (`payloadsInvalid`). A CONNECT with a larger will is refused with 0x95.
   */
  payloadBytesMax: number;
  /**
   * Bytes of one packet other than PUBLISH after CONNACK, such as SUBSCRIBE. A larger packet ends
   * the connection with 0x95.
   */
  subscribeBytesMax: number;
  /** Bytes of one packet before CONNACK. A larger packet closes the connection. */
  connectBytesMax: number;
  /**
   * Total bytes of all incomplete CONNECTs. Above it, the connection with the oldest one is closed
   * (`connectsCut`).
   */
  totalConnectBytesMax: number;
  /**
   * Challenges per enhanced authentication. A client that needs more is refused with 0x87
   * (`authenticationsRefused`).
   */
  authChallengesMax: number;
  /**
   * Milliseconds that a hook may take to answer; 0: no limit (`hookTimeouts`). After a timeout, a
   * CONNECT is refused with 0x88, a re-authentication closes the connection with 0x87, and a PUBLISH
   * or filter is refused with 0x83. Before MQTT 5.0, a QoS 1 or 2 PUBLISH ends its connection
   * instead.
   */
  hookTimeoutMs: number;
  /**
   * The broker's Receive Maximum: unacknowledged QoS 1 and 2 messages from one client (1 to
   * 65,535). MQTT 3.1 and 3.1.1 cannot announce it, so the broker stops reading from such a client
   * while more than this many wait for the disk (`publishersPaused`).
   */
  receiveMaximum: number;
  /**
   * QoS 1 and 2 messages in flight to one client, even if it allows more (1 to 65,535). Unless this is
   * set, a client without a Receive Maximum starts with 20, and gets more as it acknowledges them.
   */
  inflightMax: number;
  /** The broker's Topic Alias Maximum: aliases that one client may set (0 to 65,535). */
  topicAliasMaximum: number;
  /** Topic aliases that the broker sets per client, if the client allows as many (0 to 65,535). */
  outboundTopicAliasMaximum: number;
  /**
   * The highest QoS for publishing and subscribing (0, 1 or 2). A PUBLISH above it ends the
   * connection with 0x9B. A subscription is granted this QoS at most.
   */
  maximumQoS: 0 | 1 | 2;
  /**
   * The longest Keep Alive, in seconds; 0: no limit. A client that asks for more, or for none, gets
   * this value as Server Keep Alive. Clients before MQTT 5.0 keep their own value.
   */
  keepAliveMaxSeconds: number;
  /** The longest Session Expiry Interval, in seconds; 0xFFFFFFFF: no limit. */
  sessionExpiryMaxSeconds: number;
  /** Sessions, connected or not. Further ones are refused with 0x97 (`sessionsRefused`). */
  sessionsMax: number;
  /**
   * Sessions per authenticated user, connected or not; 0: no limit. Further ones are refused with
   * 0x97 (`sessionsRefused`).
   */
  sessionsPerUsernameMax: number;
  /** Subscriptions per session. Further ones get 0x97 in SUBACK (`subscriptionsRefused`). */
  subscriptionsPerSessionMax: number;
  /**
   * Wildcard subscriptions per session. Further ones get 0x97 in SUBACK (`subscriptionsRefused`).
   */
  wildcardSubscriptionsPerSessionMax: number;
  /** Subscriptions of all sessions. Further ones get 0x97 in SUBACK (`subscriptionsRefused`). */
  subscriptionsMax: number;
  /** Bytes of a filter. A longer filter gets 0x8F in SUBACK (`subscriptionsRefused`). */
  filterBytesMax: number;
  /**
   * Bytes of one client's attributes, counting paths and values. At CONNECT the excess is left out
   * (`attributesRefused`); `setAttributes` throws.
   */
  attributeBytesMax: number;
  /** Bytes of a topic. A PUBLISH or will with a longer topic closes the connection with 0x90. */
  topicBytesMax: number;
  /** The longest Will Delay Interval, in seconds. A CONNECT above it is refused with 0x97. */
  willDelayMaxSeconds: number;
  /**
   * Levels of a topic or filter. A deeper topic is refused with 0x90, a deeper filter with 0x8F.
   */
  topicLevelsMax: number;
  /**
   * Queued messages per session. At the limit, the queue-full policy applies
   * (`messagesDroppedQueueFull`). Unless this is set, a queue is bounded by its share of the memory
   * instead, and beyond the default it continues on the disk.
   */
  queueMessagesMax: number;
  /**
   * Queued bytes per session, enforced like `queueMessagesMax`. Unless this is set, a queue is
   * bounded by its share of the disk instead, or without storage by its share of the memory.
   */
  queueBytesMax: number;
  /**
   * Messages queued in memory over all sessions. Beyond it, the queues of sessions that are not
   * stored continue on the disk. Without room there, they are full (`messagesDroppedQueueFull`).
   */
  totalQueueMessagesMax: number;
  /**
   * Bytes queued in memory over all sessions, enforced like `totalQueueMessagesMax`. A message in
   * several queues counts once.
   */
  totalQueueBytesMax: number;
  /**
   * Unsent bytes per connection. Above it, QoS 0 messages to the client are dropped
   * (`messagesDroppedSlowClient`), QoS 1 and 2 messages are queued, and retained messages for new
   * subscriptions wait. If answers to its own requests reach twice the limit, the broker stops
   * reading from the client until it catches up.
   */
  outboundBytesMax: number;
  /**
   * Unsent bytes over all connections; shared data counts once. Above it, `outboundBytesMax`
   * shrinks to an equal share of half this limit, but at least 64 KiB, until the total has fallen
   * to half.
   */
  totalOutboundBytesMax: number;
  /**
   * Milliseconds in which a client above `outboundBytesMax` must read something (in steps of 256
   * KiB); 0: no limit. Otherwise it is disconnected with 0x97 (`slowClientsDisconnected`). Its
   * session keeps the unacknowledged messages. Unless this is set, a clean session with QoS 1 or 2
   * messages stays connected.
   */
  slowClientTimeoutMs: number;
  /**
   * The event loop delay at which the broker is overloaded, in milliseconds; 0: no limit. At 80 %
   * of it the broker is busy and refuses new connections with 0x89 (`connectsRefusedBusy`). When
   * overloaded it also drops incoming QoS 0 messages (`messagesDroppedOverload`) and pauses each
   * publisher for 100 ms after a read. The delay is sampled once a second. Three samples in a row
   * raise the state; five that are a tenth of the limit below its threshold lower it.
   */
  loopDelayMaxMs: number;
  /**
   * Bytes of JavaScript memory at which the broker is overloaded. 0: nine tenths of the machine's
   * memory, the container's memory or the heap limit, whichever is reached first.
   */
  memoryBytesMax: number;
  /**
   * Bytes of memory that the broker plans with; 0: the memory of the container or machine. Queues,
   * retained messages, sessions, subscriptions and packets share it. Caches shrink first. Then the
   * kind of data that takes the most is refused, as at its own limit.
   */
  memoryBudgetBytes: number;
  /**
   * Retained messages. A further one is neither retained nor delivered (`retainedRefused`), and a
   * QoS 1 or 2 publisher gets 0x97.
   */
  retainedMessagesMax: number;
  /**
   * Bytes of retained messages, enforced like `retainedMessagesMax`. Under both limits, one user
   * (or one address, for anonymous clients) may use at most nine times the free space, which is 90
   * % if it is alone.
   */
  retainedBytesMax: number;
  /**
   * Publishers that a shared subscription remembers with the strategy 'sticky-client'. At the limit
   * the oldest is evicted and may move to another member.
   */
  sharedPublishersMax: number;
  /**
   * Tenants (mount points) that get their own label in the metrics. Further tenants are summed
   * under the label `+`.
   */
  tenantLabelsMax: number;
  /** Topics whose subscribers are cached. */
  routeCacheEntries: number;
  /** Approximate bytes of the route cache. Routes that were not used recently are evicted first. */
  routeCacheBytesMax: number;
  /** Milliseconds that `close` gives clients to read their queued and unsent messages. */
  closeGraceMs: number;
}

type LimitTrait = 'fixed' | 'optional' | 'divided';
type LimitRow = readonly [
  byDefault: number,
  counter: keyof Metrics | null,
  ...traits: LimitTrait[],
];

const mib = 1024 ** 2;
const memoryBudgetBytesMin = 64 * mib;

const rows: Readonly<Record<keyof Limits, LimitRow>> = {
  connectionsMax: [1_000_000, 'connectionsRefused', 'divided'],
  connectionsPerAddressMax: [0, 'connectionsRefusedAddress', 'optional', 'divided'],
  connectionsPerUsernameMax: [0, 'connectionsRefusedUsername', 'optional'],
  connectsPerSecond: [0, 'connectsRefusedRate', 'optional', 'divided'],
  connectsPerSecondPerAddress: [0, 'connectsRefusedRate', 'optional', 'divided'],
  addressesMax: [65_536, null],
  publishMessagesPerSecond: [0, 'publishersPausedRate', 'optional'],
  publishBytesPerSecond: [0, 'publishersPausedRate', 'optional'],
  subscribesPerSecond: [0, 'publishersPausedRate', 'optional'],
  rateBurstMs: [1000, null],
  bansMax: [100_000, null],
  flappingConnectsMax: [0, 'clientsFlapping', 'optional'],
  flappingWindowSeconds: [60, null],
  flappingBanSeconds: [300, null],
  flappingClientsMax: [65_536, null],
  connectTimeoutMs: [10_000, 'connectTimeouts'],
  packetBytesMax: [268_435_460, 'packetsRefusedSize'],
  payloadBytesMax: [268_435_455, null],
  subscribeBytesMax: [mib, 'packetsRefusedSize'],
  connectBytesMax: [262_144, 'packetsRefusedSize'],
  totalConnectBytesMax: [64 * mib, 'connectsCut'],
  authChallengesMax: [10, 'authChallengesExceeded'],
  hookTimeoutMs: [30_000, 'hookTimeouts', 'optional'],
  receiveMaximum: [1024, 'publishesRefusedInflight'],
  inflightMax: [1024, null],
  topicAliasMaximum: [32, 'publishesRefusedAlias'],
  outboundTopicAliasMaximum: [32, null],
  maximumQoS: [2, 'publishesRefusedQoS'],
  keepAliveMaxSeconds: [0, null, 'optional'],
  sessionExpiryMaxSeconds: [0xffffffff, null],
  sessionsMax: [1_000_000, 'sessionsRefused', 'divided'],
  sessionsPerUsernameMax: [0, 'sessionsRefused', 'optional'],
  subscriptionsPerSessionMax: [100_000, 'subscriptionsRefused'],
  wildcardSubscriptionsPerSessionMax: [100_000, 'subscriptionsRefused'],
  subscriptionsMax: [10_000_000, 'subscriptionsRefused', 'divided'],
  filterBytesMax: [65_535, 'subscriptionsRefused'],
  attributeBytesMax: [4096, 'attributesRefused'],
  topicBytesMax: [65_535, 'publishesRefusedTopic'],
  willDelayMaxSeconds: [0xffffffff, null],
  topicLevelsMax: [128, 'publishesRefusedTopic'],
  queueMessagesMax: [100_000, 'messagesDroppedQueueFull'],
  queueBytesMax: [64 * mib, 'messagesDroppedQueueFull'],
  totalQueueMessagesMax: [10_000_000, 'messagesDroppedQueueFull', 'divided'],
  totalQueueBytesMax: [1024 * mib, 'messagesDroppedQueueFull', 'divided'],
  outboundBytesMax: [8 * mib, 'messagesDroppedSlowClient'],
  totalOutboundBytesMax: [512 * mib, 'messagesDroppedSlowClient', 'divided'],
  slowClientTimeoutMs: [60_000, 'slowClientsDisconnected', 'optional'],
  loopDelayMaxMs: [1000, 'connectsRefusedBusy', 'optional'],
  memoryBytesMax: [0, 'connectsRefusedBusy', 'divided'],
  memoryBudgetBytes: [0, null, 'fixed', 'divided'],
  retainedMessagesMax: [1_000_000, 'retainedRefused', 'divided'],
  retainedBytesMax: [1024 * mib, 'retainedRefused', 'divided'],
  sharedPublishersMax: [65_536, null, 'fixed'],
  tenantLabelsMax: [1000, null, 'fixed'],
  routeCacheEntries: [65_536, null, 'fixed'],
  routeCacheBytesMax: [64 * mib, null, 'fixed', 'divided'],
  closeGraceMs: [5_000, null],
};

/** Allowed range of each limit: [min, max]. */
export const limitRanges: { readonly [key in keyof Limits]: readonly [number, number] } = {
  connectionsMax: [1, 10_000_000],
  connectionsPerAddressMax: [0, 10_000_000],
  connectionsPerUsernameMax: [0, 10_000_000],
  connectsPerSecond: [0, 1_000_000],
  connectsPerSecondPerAddress: [0, 1_000_000],
  addressesMax: [1, 16_777_216],
  publishMessagesPerSecond: [0, 100_000_000],
  publishBytesPerSecond: [0, Number.MAX_SAFE_INTEGER],
  subscribesPerSecond: [0, 10_000_000],
  rateBurstMs: [10, 3_600_000],
  bansMax: [0, 10_000_000],
  flappingConnectsMax: [0, 1_000_000],
  flappingWindowSeconds: [1, 86_400],
  flappingBanSeconds: [1, 31_536_000],
  flappingClientsMax: [1, 16_777_216],
  connectTimeoutMs: [1, 3_600_000],
  packetBytesMax: [64, 268_435_460],
  payloadBytesMax: [1, 268_435_455],
  subscribeBytesMax: [64, 268_435_460],
  connectBytesMax: [64, 268_435_460],
  totalConnectBytesMax: [64, Number.MAX_SAFE_INTEGER],
  authChallengesMax: [1, 1000],
  hookTimeoutMs: [0, 3_600_000],
  receiveMaximum: [1, 65_535],
  inflightMax: [1, 65_535],
  topicAliasMaximum: [0, 65_535],
  outboundTopicAliasMaximum: [0, 65_535],
  maximumQoS: [0, 2],
  keepAliveMaxSeconds: [0, 65_535],
  sessionExpiryMaxSeconds: [0, 0xffffffff],
  sessionsMax: [1, 100_000_000],
  sessionsPerUsernameMax: [0, 100_000_000],
  subscriptionsPerSessionMax: [1, 10_000_000],
  wildcardSubscriptionsPerSessionMax: [0, 10_000_000],
  subscriptionsMax: [0, 1_000_000_000],
  filterBytesMax: [1, 65_535],
  attributeBytesMax: [0, 1_048_576],
  topicBytesMax: [1, 65_535],
  willDelayMaxSeconds: [0, 0xffffffff],
  topicLevelsMax: [1, 65_535],
  queueMessagesMax: [0, 100_000_000],
  queueBytesMax: [0, Number.MAX_SAFE_INTEGER],
  totalQueueMessagesMax: [0, 1_000_000_000],
  totalQueueBytesMax: [0, Number.MAX_SAFE_INTEGER],
  outboundBytesMax: [65_536, Number.MAX_SAFE_INTEGER],
  totalOutboundBytesMax: [65_536, Number.MAX_SAFE_INTEGER],
  slowClientTimeoutMs: [0, 3_600_000],
  loopDelayMaxMs: [0, 3_600_000],
  memoryBytesMax: [0, Number.MAX_SAFE_INTEGER],
  memoryBudgetBytes: [0, Number.MAX_SAFE_INTEGER],
  retainedMessagesMax: [0, 1_000_000_000],
  retainedBytesMax: [0, Number.MAX_SAFE_INTEGER],
  sharedPublishersMax: [1, 16_777_216],
  tenantLabelsMax: [0, 20_000],
  routeCacheEntries: [16, 16_777_216],
  routeCacheBytesMax: [0, Number.MAX_SAFE_INTEGER],
  closeGraceMs: [0, 3_600_000],
};

const names = Object.keys(rows) as (keyof Limits)[];

export const defaultLimits: Readonly<Limits> = Object.freeze(column(0) as Limits);
/** The metric that counts how often each limit was hit. */
export const limitCounters: Readonly<Record<keyof Limits, keyof Metrics | null>> = column(1);
/** Limits that cannot change while the broker runs, because they size its tables. */
export const fixedLimits: readonly (keyof Limits)[] = withTrait('fixed');
/** Limits for which 0 means "no limit". */
export const optionalLimits: readonly (keyof Limits)[] = withTrait('optional');
/** Limits that count across sessions, so that homes on threads each enforce an equal part. */
export const brokerWideLimits: readonly (keyof Limits)[] = withTrait('divided');

function column<At extends number>(at: At): Record<keyof Limits, LimitRow[At]> {
  const cells = names.map(name => [name, rows[name][at]]);
  return Object.fromEntries(cells);
}

function withTrait(trait: LimitTrait): (keyof Limits)[] {
  return names.filter(name => rows[name].includes(trait));
}

/**
 * Merges `given` into the defaults.
 * @throws RangeError for an unknown name or a value out of range
 */
export function resolveLimits(given: Partial<Limits>): Limits {
  const limits: Limits = { ...defaultLimits };
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined) continue;
    const range = limitRanges[name as keyof Limits];
    if (range === undefined) throw new RangeError(`limits.${name}: there is no such limit`);
    checkLimit(name, value, range);
    (limits as unknown as Record<string, number>)[name] = value;
  }
  if (limits.memoryBudgetBytes > 0 && limits.memoryBudgetBytes < memoryBudgetBytesMin) {
    throw new RangeError(
      `limits.memoryBudgetBytes: is ${limits.memoryBudgetBytes}, expected 0 or at least ${memoryBudgetBytesMin}`,
    );
  }
  return limits;
}

/** @throws RangeError unless the value is an integer within the range */
export function checkLimit(
  name: string,
  value: number,
  [min, max]: readonly [number, number],
): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new RangeError(`limits.${name}: is ${value}, expected an integer from ${min} to ${max}`);
}

/** Whether a topic is within `topicBytesMax` and `topicLevelsMax`. */
export function fitsTopicLimits(topic: string, { topicBytesMax, topicLevelsMax }: Limits): boolean {
  return (
    Buffer.byteLength(topic) <= topicBytesMax &&
    (topic.length < topicLevelsMax || topic.split('/').length <= topicLevelsMax)
  );
}
