/** Names for Godwit's own packages. They may change in any release. */

export { divideMemory } from '@godwit/runtime/memory';
export { banKinds } from './admission/bans.ts';
export {
  type ConnectionEvent,
  describesMistake,
  watchesConnections,
} from './admission/entrance.ts';
export { addressPrefixOf, liesIn, parseNetwork } from './admission/ip-network.ts';
export { readArchive, readDamagedArchive } from './archive/archive-reader.ts';
export { ArchiveWriter } from './archive/archive-writer.ts';
export { LiveData } from './archive/live-data.ts';
export { readStreamArchive } from './archive/stream-archive.ts';
export { flatAttributes } from './attributes/flat-attributes.ts';
export { publishRatePolicies } from './connection/inbound-rate.ts';
export { mountPointOf } from './connection/mounted-connection.ts';
export type { TenantCounts } from './control/tenant-data.ts';
export type { EventRecord, StoredEvents } from './events/event-record.ts';
export { entriesMax } from './events/event-section.ts';
export { type RecordedAlarm, recordAlarm } from './events/recorded-alarm.ts';
export { brokerMark, readBrokerMark } from './format/broker-mark.ts';
export {
  backlogName,
  groupOwner,
  homeOwner,
  isInternalOwner,
  readerKey,
} from './format/session-record.ts';
export { checkHooks } from './hooks/check-hooks.ts';
export { hasExpiringMessage } from './inspect/has-expiring-message.ts';
export { levelKey } from './inspect/level-names.ts';
export type { ReceiverInfo } from './inspect/receiver-info.ts';
export { sessionOrders } from './inspect/session-search.ts';
export { trafficCounters } from './inspect/traffic.ts';
export { connectionBytes } from './load/memory-budget.ts';
export { Unwritten } from './load/unwritten.ts';
export { UnknownServiceError } from './mesh/peers/requests.ts';
export { showsOrigin } from './message/origin.ts';
export { Histogram } from './metrics/histogram.ts';
export { Latencies } from './metrics/latencies.ts';
export { messagesDropped } from './metrics/metrics.ts';
export { SlabPool } from './output/slab-pool.ts';
export { presenceMarker, presencePrefix } from './presence/presence-record.ts';
export { causeIdOf, joinedSpread, type Spread, spreadOver } from './refusals/cause-groups.ts';
export { refusalCauses } from './refusals/causes.ts';
export { loginPolicyCodes, verdictFields } from './refusals/login-codes.ts';
export { refusedByPolicy, refusedByRule } from './refusals/refusal-facts.ts';
export { refusalKinds } from './refusals/refusal-log.ts';
export {
  filledMountPoint,
  mountPointFault,
  mountPointOverlap,
  variablesOf,
  withWildcards,
} from './routing/mount-point.ts';
export { isReserved, takesMessages } from './routing/reserved-topic.ts';
export { sharedStrategyNames } from './routing/shared-strategy.ts';
export { stampFields, topicRuleFaults } from './routing/topic-rules.ts';
export type { ClientDepartures } from './session/departure-log.ts';
export { sessionTakeovers } from './session/session-owner.ts';
export { ackLevels } from './settings/ack-level.ts';
export { chosenBoundNames } from './settings/chosen-bounds.ts';
export {
  clientLimitFault,
  clientLimitKinds,
  clientLimitNames,
  clientLimitRanges,
  clientLimitRulesMax,
  tenantOnlyLimitNames,
} from './settings/client-limits.ts';
export { defaultPolicies, sendsDisconnect } from './settings/default-policies.ts';
export { groupKey } from './settings/group-key.ts';
export {
  brokerWideLimits,
  fitsTopicLimits,
  fixedLimits,
  limitCounters,
  limitRanges,
  optionalLimits,
} from './settings/limits.ts';
export { presenceRanges } from './settings/presence-options.ts';
export { queueFullPolicies } from './settings/queue-full-policy.ts';
export { clientKey, exactName, isOfTenant, splitName } from './shares/qualified-name.ts';
export {
  adminClientPrefix,
  checkShareMap,
  firstShareMap,
  homeOf,
  memoryShareStore,
  plannedMoves,
  setHomes,
  shareCount,
  shareOf,
  sharesOf,
} from './shares/share-map.ts';
export { queueSettings as filledQueueOptions, streamFaults } from './streams/stream-options.ts';
export { isOutage } from './tenants/missing-clients.ts';
export {
  summedUsage,
  type TenantFigure,
  type TenantState,
  type TenantUsage,
  tenantFigures,
} from './tenants/tenant-usage.ts';
export { packetFields, shownUsername } from './trace/packet-text.ts';
