export { divideMemory } from '@godwit/runtime/memory';
export { type Ban, type BanKind, type BanRequest, banKinds } from './admission/bans.ts';
export type { ConnectRules } from './admission/connect-rules.ts';
export type { EntranceOptions, PublishDecided } from './admission/entrance.ts';
export { customerOf } from './admission/ip-network.ts';
export { readArchive, readDamagedArchive, type Salvage } from './archive/archive-reader.ts';
export type {
  ArchivedContent,
  ArchivedMessage,
  ArchivedRetained,
  ArchivedRow,
  ArchivedSession,
  ArchivedSubscription,
  ArchivedTarget,
  ArchivedWill,
  ArchiveRecord,
} from './archive/archive-record.ts';
export { ArchiveWriter } from './archive/archive-writer.ts';
export { LiveData } from './archive/live-data.ts';
export { type ArchivedChunk, readStreamArchive } from './archive/stream-archive.ts';
export {
  type Attribute,
  type AttributeChanges,
  type AttributeSource,
  Attributes,
} from './attributes/attributes.ts';
export { Broker } from './broker.ts';
export { type PublishRatePolicy, publishRatePolicies } from './connection/inbound-rate.ts';
export type { DryRun } from './control/dry-run.ts';
export { type BrokerMark, brokerMark, readBrokerMark } from './format/broker-mark.ts';
export {
  backlogName,
  formatOfUser,
  homeOwner,
  homesFormat,
  isInternalOwner,
  readerKey,
  settingsFormat,
} from './format/session-record.ts';
export type {
  AuthChallenge,
  AuthExchange,
  AuthMethod,
  AuthRequest,
  AuthStep,
  AuthSuccess,
} from './hooks/auth-method.ts';
export { checkHooks } from './hooks/check-hooks.ts';
export type {
  AuthenticateAnswer,
  Awaitable,
  ClientInfo,
  ConnectAttempt,
  ConnectRefusal,
  ConnectRequest,
  DisconnectInfo,
  Explanation,
  PublishAnswer,
  PublishRequest,
  Refusal,
  RefusalCode,
  SubscribeAnswer,
  SubscribeRequest,
  Welcome,
} from './hooks/hook-types.ts';
export type {
  AccessHooks,
  AsyncHooks,
  Hooks,
  PublishedMessage,
  ReceiveFilter,
} from './hooks/hooks.ts';
export type { QueueAlarm } from './hooks/queue-alarm.ts';
export type { GroupInfo, MemberInfo } from './inspect/group-info.ts';
export { Inspector } from './inspect/inspector.ts';
export type { LargeHolder } from './inspect/largest-holders.ts';
export type { OfflineClient } from './inspect/offline-clients.ts';
export type { RetainedInfo, RetainedLevel } from './inspect/retained-info.ts';
export type {
  ConnectionInfo,
  InflightInfo,
  QueuedInfo,
  SessionInfo,
  SubscriptionInfo,
} from './inspect/session-info.ts';
export {
  type SessionFilter,
  type SessionOrder,
  type SessionPage,
  type SessionQuery,
  sessionOrders,
} from './inspect/session-search.ts';
export type { Totals } from './inspect/totals.ts';
export { type ClientTraffic, type TrafficQuery, trafficCounters } from './inspect/traffic.ts';
export type { DrainOptions, Drains } from './lifecycle/drains.ts';
export type { BrokerPhase } from './lifecycle/lifecycle.ts';
export { type Load, type LoadState, loadStates } from './load/load-monitor.ts';
export { connectionBytes, type MemoryReport, type UserMemory } from './load/memory-budget.ts';
export type { MessageInit } from './message/encode-message.ts';
export { Histogram } from './metrics/histogram.ts';
export { Latencies } from './metrics/latencies.ts';
export type { MessageCount, MessageCounts } from './metrics/message-counts.ts';
export { Metrics, messagesDropped } from './metrics/metrics.ts';
export type {
  AcceptOptions,
  BrokerOptions,
  CloseOptions,
  DisconnectOptions,
  PublishOptions,
} from './options/broker-options.ts';
export type { PresenceRecord } from './presence/presence-record.ts';
export { presenceMarker, presencePrefix } from './presence/presence-record.ts';
export type { PublishedDurably } from './publishing/publish-durably.ts';
export type {
  ReadBatch,
  Reader,
  ReaderBounds,
  ReaderOptions,
  ReaderStats,
  Readers,
} from './reader/reader.ts';
export { type RefusalCause, refusalCauses } from './refusals/causes.ts';
export {
  type LoginCode,
  loginPolicyCodes,
  type VerdictCode,
  type VerdictFacts,
  verdictFields,
} from './refusals/login-codes.ts';
export {
  type RefusalDetail,
  type RefusalFacts,
  type RulePlace,
  refusedByPolicy,
  refusedByRule,
} from './refusals/refusal-facts.ts';
export {
  type ConnectionEnd,
  type RefusalEntry,
  type RefusalLog,
  refusalKinds,
} from './refusals/refusal-log.ts';
export { mountPointFault } from './routing/mount-point.ts';
export { isReserved, takesMessages } from './routing/reserved-topic.ts';
export { type SharedStrategyName, sharedStrategyNames } from './routing/shared-strategy.ts';
export {
  type StampField,
  type StampRule,
  stampFields,
  type TopicRules,
  topicRuleFaults,
} from './routing/topic-rules.ts';
export type { PayloadSchema } from './schemas/payload-schemas.ts';
export type { Departure, LeaveReason } from './session/departure.ts';
export { type SessionTakeover, sessionTakeovers } from './session/session-owner.ts';
export { type AckLevel, type AckRule, ackLevels } from './settings/ack-level.ts';
export {
  type ClientLimitRule,
  clientLimitKinds,
  clientLimitNames,
  clientLimitRulesMax,
} from './settings/client-limits.ts';
export { defaultFeatures, type Features } from './settings/features.ts';
export {
  brokerWideLimits,
  defaultLimits,
  fitsTopicLimits,
  fixedLimits,
  type Limits,
  limitCounters,
  limitRanges,
  optionalLimits,
} from './settings/limits.ts';
export { type PresenceOptions, presenceRanges } from './settings/presence-options.ts';
export { type QueueFullPolicy, queueFullPolicies } from './settings/queue-full-policy.ts';
export type {
  Mesh,
  MeshOptions,
  MeshService,
  MeshStatus,
  PeerStatus,
} from './shares/mesh-types.ts';
export {
  adminClientPrefix,
  checkShareMap,
  firstShareMap,
  homeOf,
  homesMax,
  memoryShareStore,
  type PlannedMove,
  plannedMoves,
  type ShareMap,
  type ShareMove,
  type ShareStore,
  setHomes,
  shareCount,
  shareOf,
  sharesOf,
  withoutHome,
} from './shares/share-map.ts';
export { parseStart, type Start } from './streams/start.ts';
export {
  type QueueOptions,
  queueDefaults,
  queueSettings as filledQueueOptions,
  type StreamDefinitions,
  type StreamOptions,
  streamFaults,
} from './streams/stream-options.ts';
export type {
  DeadLetter,
  HistoryPage,
  HistoryQuery,
  HistoryRange,
  QueueInfo,
  Queues,
  Replayed,
  Series,
  SeriesPoint,
  SeriesQuery,
  StoredMessage,
  StreamInfo,
  Streams,
  WaitingJob,
} from './streams/stream-types.ts';
export { packetFields, shownUsername } from './trace/packet-text.ts';
export type { ObservedConnection, TracedPacket } from './trace/trace-types.ts';
export { type FrameObserver, type TraceFilter, Tracer } from './trace/tracer.ts';
