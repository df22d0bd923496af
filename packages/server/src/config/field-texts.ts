/** The help text of each feature and limit. Generated: npm run generate */
export const fieldTexts: Readonly<Record<string, string>> = {
  retain:
    'If off, a PUBLISH with RETAIN closes the connection and a retained will is refused, with 0x9A.',
  wildcardSubscriptions: 'If off, a filter with a wildcard gets 0xA2 in SUBACK.',
  subscriptionIdentifiers:
    'If off, a SUBSCRIBE with a Subscription Identifier closes the connection with 0xA1.',
  sharedSubscriptions: 'If off, a filter with `$share` gets 0x9E in SUBACK.',
  connectionsMax: 'Open connections. Further ones are closed unanswered (`connectionsRefused`).',
  connectionsPerAddressMax:
    'Open connections per address; 0: no limit. Further ones are closed unanswered (`connectionsRefusedAddress`). An IPv6 /64 counts as one address.',
  connectionsPerUsernameMax:
    'Connected clients per user name; 0: no limit. Further ones are refused with 0x97 (`connectionsRefusedUsername`).',
  connectsPerSecond:
    'New connections per second; 0: no limit. Further ones are refused with 0x9F (`connectsRefusedRate`).',
  connectsPerSecondPerAddress:
    'New connections per second from one address; 0: no limit. Further ones are refused with 0x9F (`connectsRefusedRate`).',
  addressesMax: 'Addresses whose connection rate is tracked. At the limit the oldest is evicted.',
  publishMessagesPerSecond:
    'Messages per second that one client may publish; 0: no limit. The broker slows down reading from a faster client (`publishersPaused`). If `publishRatePolicy` is `refuse`, it answers 0x97 instead, or disconnects with 0x96 for QoS 0 and before MQTT 5.0 (`publishesRefusedRate`).',
  publishBytesPerSecond:
    'Bytes of PUBLISH packets per second that one client may send; 0: no limit. It is enforced like `publishMessagesPerSecond`.',
  subscribesPerSecond:
    'Filters per second that one client may subscribe to; 0: no limit. The broker slows down reading from a faster client (`publishersPaused`).',
  rateBurstMs:
    'The burst that each rate limit allows after an idle period, in milliseconds of that rate.',
  bansMax: 'Active bans. At the limit, `ban` throws.',
  flappingConnectsMax:
    'CONNECTs per client identifier within `flappingWindowSeconds`; 0: no limit. The next one is refused with 0x8A, and the identifier is banned for `flappingBanSeconds` (`clientsFlapping`).',
  flappingWindowSeconds: 'The window for `flappingConnectsMax`, in seconds.',
  flappingBanSeconds: 'Seconds for which a client is banned when it exceeds `flappingConnectsMax`.',
  flappingClientsMax:
    'Client identifiers tracked for `flappingConnectsMax`. At the limit the oldest is evicted.',
  connectTimeoutMs:
    'Milliseconds that a new connection has to complete its CONNECT before it is closed.',
  packetBytesMax:
    'Bytes of one packet after CONNACK. A larger packet closes the connection with 0x95.',
  payloadBytesMax:
    'Bytes of one payload from a client. A larger message is dropped and answered with 0x97; before 5.0 it is acknowledged (`payloadsInvalid`). A CONNECT with a larger will is refused with 0x95.',
  subscribeBytesMax:
    'Bytes of one packet other than PUBLISH after CONNACK, such as SUBSCRIBE. A larger packet ends the connection with 0x95.',
  connectBytesMax: 'Bytes of one packet before CONNACK. A larger packet closes the connection.',
  totalConnectBytesMax:
    'Total bytes of all incomplete CONNECTs. Above it, the connection with the oldest one is closed (`connectsCut`).',
  authChallengesMax:
    'Challenges per enhanced authentication. A client that needs more is refused with 0x87 (`authenticationsRefused`).',
  hookTimeoutMs:
    'Milliseconds that a hook may take to answer; 0: no limit (`hookTimeouts`). After a timeout, a CONNECT is refused with 0x88, a re-authentication closes the connection with 0x87, and a PUBLISH or filter is refused with 0x83. Before MQTT 5.0, a QoS 1 or 2 PUBLISH ends its connection instead.',
  receiveMaximum:
    "The broker's Receive Maximum: unacknowledged QoS 1 and 2 messages from one client (1 to 65,535). MQTT 3.1 and 3.1.1 cannot announce it, so the broker stops reading from such a client while more than this many wait for the disk (`publishersPaused`).",
  inflightMax:
    'QoS 1 and 2 messages in flight to one client, even if it allows more (1 to 65,535). Unless this is set, a client without a Receive Maximum starts with 20, and gets more as it acknowledges them.',
  topicAliasMaximum:
    "The broker's Topic Alias Maximum: aliases that one client may set (0 to 65,535).",
  outboundTopicAliasMaximum:
    'Topic aliases that the broker sets per client, if the client allows as many (0 to 65,535).',
  maximumQoS:
    'The highest QoS for publishing and subscribing (0, 1 or 2). A PUBLISH above it ends the connection with 0x9B. A subscription is granted this QoS at most.',
  keepAliveMaxSeconds:
    'The longest Keep Alive, in seconds; 0: no limit. A client that asks for more, or for none, gets this value as Server Keep Alive. Clients before MQTT 5.0 keep their own value.',
  sessionExpiryMaxSeconds: 'The longest Session Expiry Interval, in seconds; 0xFFFFFFFF: no limit.',
  sessionsMax:
    'Sessions, connected or not. Further ones are refused with 0x97 (`sessionsRefused`).',
  sessionsPerUsernameMax:
    'Sessions per authenticated user, connected or not; 0: no limit. Further ones are refused with 0x97 (`sessionsRefused`).',
  subscriptionsPerSessionMax:
    'Subscriptions per session. Further ones get 0x97 in SUBACK (`subscriptionsRefused`).',
  wildcardSubscriptionsPerSessionMax:
    'Wildcard subscriptions per session. Further ones get 0x97 in SUBACK (`subscriptionsRefused`).',
  subscriptionsMax:
    'Subscriptions of all sessions. Further ones get 0x97 in SUBACK (`subscriptionsRefused`).',
  filterBytesMax:
    'Bytes of a filter. A longer filter gets 0x8F in SUBACK (`subscriptionsRefused`).',
  attributeBytesMax:
    "Bytes of one client's attributes, counting paths and values. At CONNECT the excess is left out (`attributesRefused`); `setAttributes` throws.",
  topicBytesMax:
    'Bytes of a topic. A PUBLISH or will with a longer topic closes the connection with 0x90.',
  willDelayMaxSeconds:
    'The longest Will Delay Interval, in seconds. A CONNECT above it is refused with 0x97.',
  topicLevelsMax:
    'Levels of a topic or filter. A deeper topic is refused with 0x90, a deeper filter with 0x8F.',
  queueMessagesMax:
    'Queued messages per session. At the limit, the queue-full policy applies (`messagesDroppedQueueFull`). Unless this is set, a queue is bounded by its share of the memory instead, and beyond the default it continues on the disk.',
  queueBytesMax:
    'Queued bytes per session, enforced like `queueMessagesMax`. Unless this is set, a queue is bounded by its share of the disk instead, or without storage by its share of the memory.',
  totalQueueMessagesMax:
    'Messages queued in memory over all sessions. Beyond it, the queues of sessions that are not stored continue on the disk. Without room there, they are full (`messagesDroppedQueueFull`).',
  totalQueueBytesMax:
    'Bytes queued in memory over all sessions, enforced like `totalQueueMessagesMax`. A message in several queues counts once.',
  outboundBytesMax:
    'Unsent bytes per connection. Above it, QoS 0 messages to the client are dropped (`messagesDroppedSlowClient`), QoS 1 and 2 messages are queued, and retained messages for new subscriptions wait. If answers to its own requests reach twice the limit, the broker stops reading from the client until it catches up.',
  totalOutboundBytesMax:
    'Unsent bytes over all connections; shared data counts once. Above it, `outboundBytesMax` shrinks to an equal share of half this limit, but at least 64 KiB, until the total has fallen to half.',
  slowClientTimeoutMs:
    'Milliseconds in which a client above `outboundBytesMax` must read something (in steps of 256 KiB); 0: no limit. Otherwise it is disconnected with 0x97 (`slowClientsDisconnected`). Its session keeps the unacknowledged messages. Unless this is set, a clean session with QoS 1 or 2 messages stays connected.',
  loopDelayMaxMs:
    'The event loop delay at which the broker is overloaded, in milliseconds; 0: no limit. At 80 % of it the broker is busy and refuses new connections with 0x89 (`connectsRefusedBusy`). When overloaded it also drops incoming QoS 0 messages (`messagesDroppedOverload`) and pauses each publisher for 100 ms after a read. The delay is sampled once a second. Three samples in a row raise the state; five that are a tenth of the limit below its threshold lower it.',
  memoryBytesMax:
    "Bytes of JavaScript memory at which the broker is overloaded. 0: nine tenths of the machine's memory, the container's memory or the heap limit, whichever is reached first.",
  memoryBudgetBytes:
    'Bytes of memory that the broker plans with; 0: the memory of the container or machine. Queues, retained messages, sessions, subscriptions and packets share it. Caches shrink first. Then the kind of data that takes the most is refused, as at its own limit.',
  retainedMessagesMax:
    'Retained messages. A further one is neither retained nor delivered (`retainedRefused`), and a QoS 1 or 2 publisher gets 0x97.',
  retainedBytesMax:
    'Bytes of retained messages, enforced like `retainedMessagesMax`. Under both limits, one user (or one address, for anonymous clients) may use at most nine times the free space, which is 90 % if it is alone.',
  sharedPublishersMax:
    "Publishers that a shared subscription remembers with the strategy 'sticky-client'. At the limit the oldest is evicted and may move to another member.",
  tenantLabelsMax:
    'Tenants (mount points) that get their own label in the metrics. Further tenants are summed under the label `+`.',
  routeCacheEntries: 'Topics whose subscribers are cached.',
  routeCacheBytesMax:
    'Approximate bytes of the route cache. Routes that were not used recently are evicted first.',
  closeGraceMs: 'Milliseconds that `close` gives clients to read their queued and unsent messages.',
};
