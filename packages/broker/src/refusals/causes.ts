/** The causes of refusals, each with an explanation and advice for the operator. */
import { ReasonCode } from '@godwit/protocol';

export type RefusalCause =
  | 'bad_credentials'
  | 'not_authorized'
  | 'auth_method'
  | 'credentials_expired'
  | 'banned'
  | 'client_id'
  | 'taken_over'
  | 'keep_alive'
  | 'connect_timeout'
  | 'handshake'
  | 'protocol'
  | 'unsupported'
  | 'topic'
  | 'stream'
  | 'packet_size'
  | 'payload_size'
  | 'schema'
  | 'connections'
  | 'connect_rate'
  | 'publish_rate'
  | 'quota'
  | 'slow_client'
  | 'unanswered_jobs'
  | 'queue_full'
  | 'no_member'
  | 'storage_full'
  | 'expired'
  | 'busy'
  | 'unavailable'
  | 'administrator'
  | 'other';

interface CauseInfo {
  readonly reason: string;
  readonly advice: string;
  /** The reason codes that mean this cause unless a more exact one is known. */
  readonly codes?: readonly number[];
}

export const causes: Readonly<Record<RefusalCause, CauseInfo>> = {
  bad_credentials: {
    reason: 'The user name or password is wrong.',
    advice: 'Correct the login on the device, or set a new password for the user.',
    codes: [ReasonCode.badUserNameOrPassword],
  },
  not_authorized: {
    reason: 'The client is not authorized.',
    advice:
      'Correct what the detail names. To try a topic against the rules, use godwit ctl explain.',
    codes: [ReasonCode.notAuthorized],
  },
  auth_method: {
    reason: 'The authentication method is unknown.',
    advice: 'Use a method that [[authenticators]] offers.',
    codes: [ReasonCode.badAuthenticationMethod],
  },
  credentials_expired: {
    reason: 'The credentials have expired.',
    advice: 'Have the client renew its token earlier.',
    codes: [ReasonCode.maximumConnectTime],
  },
  banned: {
    reason: 'The client is banned.',
    advice: 'See godwit ctl bans. Reconnecting too often also causes a ban.',
    codes: [ReasonCode.banned],
  },
  client_id: {
    reason: 'The client identifier is not accepted.',
    advice: 'Give the device an identifier of its own.',
    codes: [ReasonCode.clientIdentifierNotValid],
  },
  taken_over: {
    reason: 'Another connection used the same client identifier.',
    advice: 'If this repeats, two devices share the identifier. Give each its own.',
    codes: [ReasonCode.sessionTakenOver],
  },
  keep_alive: {
    reason: 'The client was silent for longer than its keep alive allows.',
    advice: 'Check its network and power, or raise its keep alive.',
    codes: [ReasonCode.keepAliveTimeout],
  },
  connect_timeout: {
    reason: 'The client did not finish connecting in time.',
    advice: 'Check its network, or raise limits.connectTimeoutMs.',
  },
  handshake: {
    reason: 'The TLS, WebSocket or PROXY handshake failed.',
    advice:
      'Correct what the detail names, and check that the client uses the protocol of this port.',
  },
  protocol: {
    reason: 'The client sent invalid MQTT.',
    advice: 'Correct what the detail names, or update the client library.',
    codes: [
      ReasonCode.protocolError,
      ReasonCode.malformedPacket,
      ReasonCode.topicAliasInvalid,
      ReasonCode.receiveMaximumExceeded,
      ReasonCode.payloadFormatInvalid,
    ],
  },
  unsupported: {
    reason: 'The MQTT version or feature is not available.',
    advice: 'Change the client, or see [features] and limits.maximumQoS.',
    codes: [
      ReasonCode.unsupportedProtocolVersion,
      ReasonCode.qosNotSupported,
      ReasonCode.retainNotSupported,
      ReasonCode.sharedSubscriptionsNotSupported,
      ReasonCode.wildcardSubscriptionsNotSupported,
      ReasonCode.subscriptionIdentifiersNotSupported,
    ],
  },
  topic: {
    reason: 'The topic is invalid or too long.',
    advice: 'Check its wildcards, limits.topicBytesMax and limits.topicLevelsMax.',
    codes: [ReasonCode.topicNameInvalid, ReasonCode.topicFilterInvalid],
  },
  stream: {
    reason: 'The stream or queue is unknown, its start or filter is wrong, or it refuses QoS 0.',
    advice:
      'See godwit ctl streams and queues. A start is earliest, -2h or offset:N. A queue must lie below the mount point, and a worker should use QoS 1.',
  },
  packet_size: {
    reason: 'The packet is too large.',
    advice:
      'Raise limits.packetBytesMax, limits.memoryBudgetBytes, or the Maximum Packet Size of the receiving client.',
    codes: [ReasonCode.packetTooLarge],
  },
  payload_size: {
    reason: 'The payload is too large.',
    advice: 'Send less, or raise payloadBytesMax.',
  },
  schema: {
    reason: 'The payload does not match the schema of its topic.',
    advice: 'Correct the device or the schema. Try a payload with godwit schema test.',
  },
  connections: {
    reason: 'Too many connections are open.',
    advice:
      'Raise limits.connectionsMax, limits.connectionsPerAddressMax, the limit of the listener or the limit on open files.',
  },
  connect_rate: {
    reason: 'Too many clients connect per second.',
    advice: 'Raise limits.connectsPerSecond or limits.connectsPerSecondPerAddress.',
    codes: [ReasonCode.connectionRateExceeded],
  },
  publish_rate: {
    reason: 'The client publishes too fast.',
    advice: 'Slow it down, or raise publishMessagesPerSecond and publishBytesPerSecond.',
    codes: [ReasonCode.messageRateTooHigh],
  },
  quota: {
    reason: 'A limit was reached.',
    advice:
      'godwit ctl limits shows which limit was hit. For a lack of memory, see "godwit ctl alarms".',
    codes: [ReasonCode.quotaExceeded],
  },
  slow_client: {
    reason: 'The client reads more slowly than its messages arrive.',
    advice: 'Subscribe to less, use a shared subscription, or raise limits.outboundBytesMax.',
  },
  unanswered_jobs: {
    reason: "Jobs that have timed out fill the worker's Receive Maximum.",
    advice: "Raise the queue's ackSeconds, or bound the jobs with its inflightMax instead.",
  },
  queue_full: {
    reason: 'The queue of a subscriber, a work queue or a flow is full.',
    advice:
      'Reconnect the subscriber, end its session, or raise queueMessagesMax and queueBytesMax. ' +
      'For a work queue, a flow or a lack of memory, see "godwit ctl alarms".',
  },
  no_member: {
    reason: 'No member of the shared subscription could take the message.',
    advice:
      'Connect more members, check their permissions and their Maximum Packet Size, or raise queueMessagesMax. ' +
      'A backlog ends with the last session of its group, so keep a stored session, without a clean start.',
  },
  storage_full: {
    reason: 'The storage is full.',
    advice: 'Free disk space, end unused sessions, or raise storage.bytesMax.',
  },
  expired: {
    reason: 'The message expired in the queue.',
    advice: 'Reconnect sooner, or publish with a longer Message Expiry Interval.',
  },
  busy: {
    reason: 'The broker is overloaded.',
    advice: 'Find the busiest clients with godwit ctl traffic.',
    codes: [ReasonCode.serverBusy],
  },
  unavailable: {
    reason: 'An authenticator, a hook, the storage or a link failed or timed out.',
    advice: 'See the log of the broker.',
    codes: [ReasonCode.serverUnavailable, ReasonCode.implementationSpecificError],
  },
  administrator: {
    reason: 'An administrator disconnected the client.',
    advice: 'godwit ctl audit shows who did. A cluster also does it when it sets a machine aside.',
    codes: [ReasonCode.administrativeAction, ReasonCode.useAnotherServer, ReasonCode.serverMoved],
  },
  other: {
    reason: 'The broker refused for another reason.',
    advice: 'See the log of the broker.',
  },
};

/** The closed list of causes. */
export const refusalCauses = Object.keys(causes) as readonly RefusalCause[];

const byCode = new Map(
  Object.entries(causes).flatMap(([cause, { codes = [] }]) =>
    codes.map(code => [code, cause as RefusalCause] as const),
  ),
);

export function causeOf(reasonCode: number): RefusalCause {
  return byCode.get(reasonCode) ?? 'other';
}
