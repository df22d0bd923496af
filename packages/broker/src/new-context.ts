/**
 * Builds the parts of a broker and joins them in one object. Each folder declares its own narrow
 * interface for the parts that it needs, and this object satisfies all of them.
 */

import { isThenable, type Random, systemClock, systemRandom } from '@godwit/runtime';
import { type MemoryUse, memoryUse } from '@godwit/runtime/memory';
import type { HttpRequest } from '@godwit/transport';
import { Admission } from './admission/admission.ts';
import { AttributeTable } from './attributes/attribute-table.ts';
import { type PublishRatePolicy, publishRatePolicies } from './connection/inbound-rate.ts';
import { UnfinishedConnects } from './connection/unfinished-connects.ts';
import { Durability } from './durable/durability.ts';
import { GroupTable } from './groups/group-table.ts';
import { HookRunner } from './hooks/hook-runner.ts';
import type { ConnectRefusal } from './hooks/hook-types.ts';
import type { AsyncHooks } from './hooks/hooks.ts';
import type { BurstSampler } from './last-messages/burst-sampler.ts';
import { LastMessages } from './last-messages/last-messages.ts';
import { LoadMonitor } from './load/load-monitor.ts';
import { MemoryBudget, packetCopies } from './load/memory-budget.ts';
import { Turns } from './load/turns.ts';
import { Latencies } from './metrics/latencies.ts';
import { MessageCounts } from './metrics/message-counts.ts';
import { Metrics } from './metrics/metrics.ts';
import type { BrokerOptions } from './options/broker-options.ts';
import { Flusher } from './output/flusher.ts';
import { LargeMessages } from './output/large-messages.ts';
import { OutboundBudget } from './output/outbound-budget.ts';
import { SlabPool } from './output/slab-pool.ts';
import { Presence } from './presence/presence.ts';
import { presencePrefix } from './presence/presence-record.ts';
import type { BrokerSubscription } from './program/broker-subscription.ts';
import { interceptions } from './program/interception.ts';
import { Deletions } from './publishing/deletions.ts';
import { stampSteps } from './publishing/stamper.ts';
import { StartWills } from './publishing/start-wills.ts';
import { RefusalLog } from './refusals/refusal-log.ts';
import { type UnavailablePolicy, unavailablePolicies } from './refusals/temporary-refusal.ts';
import { Retained } from './retained/retained.ts';
import { RetainedExpiry } from './retained/retained-expiry.ts';
import { formerPrefix } from './routing/former-filter.ts';
import type { OtherHomes } from './routing/other-homes.ts';
import { QueueGate } from './routing/queue-gate.ts';
import { Router } from './routing/router.ts';
import { sharedStrategy } from './routing/shared-strategy.ts';
import { activeRules, type TopicRules } from './routing/topic-rules.ts';
import { SchemaChecks } from './schemas/schema-checks.ts';
import { QueueTotal } from './session/delivery.ts';
import { DepartureLog } from './session/departure-log.ts';
import type { Session } from './session/session.ts';
import { type SessionTakeover, sessionTakeovers } from './session/session-owner.ts';
import { SessionTable } from './session/session-table.ts';
import { ackRules } from './settings/ack-level.ts';
import { type ChosenBounds, chooseBounds } from './settings/chosen-bounds.ts';
import { ClientLimitTable } from './settings/client-limits.ts';
import { defaultPolicies } from './settings/default-policies.ts';
import { type Features, resolveFeatures } from './settings/features.ts';
import { type Limits, resolveLimits } from './settings/limits.ts';
import { type QueueFullPolicy, queueFullPolicies } from './settings/queue-full-policy.ts';
import { Births } from './sparkplug/births.ts';
import { LostSites } from './sparkplug/lost-sites.ts';
import type { Feeds } from './streams/feeds.ts';
import { TenantTable } from './tenants/tenant-table.ts';
import { SteadyClock } from './time/steady-clock.ts';
import { TimerWheel } from './time/timer-wheel.ts';
import { shownUsername } from './trace/packet-text.ts';

/** Only `Broker` sees this type. */
export interface BrokerParts {
  readonly clock: SteadyClock;
  readonly random: Random;
  readonly limits: Limits;
  readonly chosenBounds: ChosenBounds;
  readonly features: Features;
  /** Validate payloads that are declared as UTF-8. */
  readonly checkPayloadFormat: boolean;
  readonly hooks: AsyncHooks;
  readonly hookRunner: HookRunner;
  /** The HTTP request of each WebSocket connection, until its CONNECT arrives. */
  readonly httpRequests: WeakMap<object, HttpRequest>;
  readonly redirects: WeakMap<object, ConnectRefusal>;
  readonly metrics: Metrics;
  readonly refusals: RefusalLog;
  readonly departures: DepartureLog;
  readonly lastMessages: LastMessages;
  /** Null while no last messages are kept. */
  sampler: BurstSampler | null;
  readonly clientLimits: ClientLimitTable;
  readonly tenants: TenantTable;
  readonly received: MessageCounts;
  readonly sent: MessageCounts;
  readonly latencies: Latencies;
  readonly wheel: TimerWheel;
  readonly flusher: Flusher;
  readonly slabs: SlabPool;
  readonly turns: Turns;
  readonly router: Router;
  readonly topicRules: TopicRules | null;
  readonly refusesControlCharacters: boolean;
  readonly retained: Retained;
  readonly sessions: SessionTable;
  /** The subscriptions of the embedding program that have not ended. */
  readonly startWills: StartWills;
  readonly localSubscriptions: Set<BrokerSubscription>;
  readonly attributes: AttributeTable<Session>;
  readonly admission: Admission;
  readonly load: LoadMonitor;
  readonly memory: MemoryBudget;
  readonly outbound: OutboundBudget;
  readonly large: LargeMessages;
  readonly unfinished: UnfinishedConnects;
  readonly waitingLogins: UnfinishedConnects;
  readonly queued: QueueTotal;
  readonly queueGate: QueueGate;
  readonly queueFullPolicy: QueueFullPolicy;
  readonly queueQos0: boolean;
  readonly publishRatePolicy: PublishRatePolicy;
  readonly unavailablePolicy: UnavailablePolicy;
  readonly sessionTakeover: SessionTakeover;
  /** Null without a storage engine. */
  durability: Durability | null;
  /** Null without a mesh. */
  homes: OtherHomes | null;
  /** The subscriptions to streams and work queues; null without a storage engine. */
  feeds: Feeds | null;
  /** Null while presence is off. */
  presence: Presence | null;
  /** Null unless the broker keeps Sparkplug's births and has sites. */
  lostSites: LostSites | null;
  deletions: Deletions;
  readonly schemas: SchemaChecks;
  /** The backlogs of balanced groups. */
  groups: GroupTable;
}

/** Memory kept for output blocks that are not in use, in bytes. */
const slabPoolBytesMax = 32 * 1024 * 1024;

/** @throws RangeError for an option that is unknown or out of its range */
export function newContext(options: BrokerOptions): BrokerParts {
  const { random = systemRandom, hooks = {} } = options;
  const clock = new SteadyClock(options.clock ?? systemClock, options.downtimeDaysMax);
  const limits = resolveLimits(options.limits ?? {});
  const strategyName = options.sharedStrategy ?? defaultPolicies.sharedStrategy;
  const newStrategy = sharedStrategy(strategyName, limits.sharedPublishersMax);
  const metrics = new Metrics();
  const latencies = new Latencies();
  const hookRunner = new HookRunner(hooks, clock, limits, metrics);
  const measure = memoryUseOf(options.memoryBytes, hookRunner);
  const load = new LoadMonitor(limits, metrics, measure, now =>
    hookRunner.notify('onLoad', null, () => hooks.onLoad?.(now)),
  );
  const refusals = new RefusalLog(options.clock ?? systemClock, shownUsername);
  const turns = new Turns(clock, metrics);
  const ackLevelOf = ackRules(options.ackRules ?? []);
  const router = new Router(limits, random.uint32(), metrics, newStrategy, ackLevelOf);
  const clientLimits = new ClientLimitTable();
  const tenants = new TenantTable({ clock, limits, clientLimits }, refusals.record);
  const parts: BrokerParts = {
    clock,
    random,
    limits,
    features: resolveFeatures(options.features ?? {}),
    checkPayloadFormat: options.checkPayloadFormat ?? false,
    hooks,
    hookRunner,
    httpRequests: new WeakMap(),
    redirects: new WeakMap(),
    metrics,
    refusals,
    departures: new DepartureLog(refusals.record),
    lastMessages: new LastMessages(clock),
    sampler: null,
    clientLimits,
    tenants,
    received: new MessageCounts(),
    sent: new MessageCounts(),
    latencies,
    wheel: new TimerWheel(clock, lateMs => sample(parts, lateMs)),
    flusher: new Flusher(clock, latencies.delivery),
    turns,
    router,
    topicRules: activeRules(options.topics),
    refusesControlCharacters:
      (options.topics?.controlCharacters ?? defaultPolicies.controlCharacters) === 'refuse',
    ...memoryHolders(clock, limits, metrics, random, options),
    sessions: new SessionTable(() => parts),
    startWills: new StartWills(),
    localSubscriptions: new Set(),
    attributes: new AttributeTable(options.indexedAttributes ?? []),
    admission: new Admission(
      { clock, limits, metrics, load, tenants },
      options.engine?.bans ?? null,
    ),
    load,
    ...policiesOf(options),
    durability: null,
    homes: null,
    feeds: null,
    presence: null,
    lostSites: null,
    deletions: null!,
    groups: null!,
    schemas: new SchemaChecks({ clock, metrics, refusals, router, turns }),
  };
  addDependentParts(parts, options);
  return parts;
}

/** Creates the parts of a broker that take its context as an argument. */
function addDependentParts(parts: BrokerParts, options: BrokerOptions): void {
  parts.groups = new GroupTable(
    parts,
    (options.sharedStrategy ?? defaultPolicies.sharedStrategy) === 'balanced',
  );
  parts.deletions = new Deletions(parts, Boolean(options.topics?.trustedUsers?.length));
  countInBudget(parts);
  new RetainedExpiry(parts);
  addFeatures(parts, options);
  configureStorage(parts, options);
}

function countInBudget({ memory, router, sessions, lastMessages }: BrokerParts): void {
  memory.addCache(bytesMax => lastMessages.fit(bytesMax));
  memory.addCache(bytesMax => router.fitCache(bytesMax));
  memory.addBuffer('outgoing', () => sessions.queuedRetained.heldBytes);
}

/** The memory budget, and the parts whose size it bounds. */
function memoryHolders(
  clock: SteadyClock,
  limits: Limits,
  metrics: Metrics,
  random: Random,
  { memoryGroup, queueFullPolicy = defaultPolicies.queueFullPolicy }: BrokerOptions,
): Pick<
  BrokerParts,
  | 'memory'
  | 'slabs'
  | 'retained'
  | 'outbound'
  | 'large'
  | 'unfinished'
  | 'waitingLogins'
  | 'queued'
  | 'queueGate'
> {
  const memory = new MemoryBudget(limits.memoryBudgetBytes, metrics, memoryGroup);
  const slabs = new SlabPool(slabPoolBytesMax);
  const outbound = new OutboundBudget(
    limits.outboundBytesMax,
    Math.min(limits.totalOutboundBytesMax, memory.basePoolBytes / 4),
    () => metrics.connectionsOpen,
  );
  const connectBytesMax = memory.bufferBytesMax / packetCopies;
  memory.addCache(bytesMax => slabs.fit(bytesMax));
  memory.addBuffer('outgoing', () => outbound.total);
  return {
    memory,
    slabs,
    retained: new Retained(limits, metrics, random.uint32(), memory),
    outbound,
    large: new LargeMessages(clock, memory, outbound),
    unfinished: new UnfinishedConnects(
      Math.min(limits.totalConnectBytesMax, connectBytesMax),
      metrics,
    ),
    waitingLogins: new UnfinishedConnects(memory.bufferBytesMax, metrics),
    queueGate: new QueueGate(clock, memory, queueFullPolicy),
    queued: new QueueTotal(
      metrics,
      limits.totalQueueMessagesMax,
      limits.totalQueueBytesMax,
      memory,
    ),
  };
}

/** Runs once a second. */
function sample(
  { memory, durability, load, hooks, hookRunner, groups, presence, lostSites }: BrokerParts,
  lateMs: number,
): void {
  const { garbage } = memory;
  memory.storedQueues = durability?.quotas.memoryBytes ?? 0;
  memory.sample();
  memory.warnOfSmallHeap();
  const refused = memory.takeRefused();
  if (refused.length > 0)
    hookRunner.notify('onMemoryFull', null, () => hooks.onMemoryFull?.(refused));
  // The buffers of a recovery are no load: they are garbage by the time that clients can connect.
  if (durability?.isRecovered === false) {
    garbage.check();
    return;
  }
  garbage.sample();
  load.sample(lateMs);
  groups.tick();
  presence?.oldRecords.check();
  lostSites?.tick();
}

function configureStorage(parts: BrokerParts, options: BrokerOptions): void {
  if (options.engine === undefined) return;
  parts.durability = new Durability(options.engine, parts);
  parts.durability.heldWills.graceMs = options.willGraceMs ?? 0;
}

/** Connects the features to the router. A message passes their steps in this order. */
function addFeatures(parts: BrokerParts, { presence, sparkplug, topics }: BrokerOptions): void {
  const { router, refusals, features } = parts;
  for (const source of interceptions(parts)) router.addSteps(source);
  router.addSteps(parts.schemas);
  if (topics?.stamp?.length) router.addSteps(stampSteps(topics.stamp, parts.clock));
  if (presence !== undefined) {
    if (!features.retain) throw new RangeError('presence: needs features.retain');
    parts.presence = new Presence(parts, presence);
    router.reserve(presencePrefix, 'readable');
  }
  if (sparkplug?.aware) {
    if (!features.retain) throw new RangeError('sparkplug.aware: needs features.retain');
    router.addSteps(new Births(parts));
    if (topics?.trustedUsers?.length) parts.lostSites = new LostSites(parts);
  }
  router.reserve(formerPrefix, 'private');
  router.onSharedDrop = (cause, name, topic, count) =>
    refusals.add('drop', cause, { clientId: `$share/${name}` }, topic, count);
}

/** @param memoryBytes the program's own measure, to which only `limits.memoryBytesMax` applies */
function memoryUseOf(memoryBytes: (() => number) | undefined, runner: HookRunner): () => MemoryUse {
  if (memoryBytes === undefined) return memoryUse;
  // The last good reading stays in force while the callback fails or has not answered.
  let bytes = 0;
  const record = (reading: number): void => {
    bytes = reading;
  };
  return () => {
    runner.notify('memoryBytes', null, () => {
      const reading = memoryBytes();
      return isThenable(reading) ? Promise.resolve<number>(reading).then(record) : record(reading);
    });
    return { bytes, share: 0 };
  };
}

function policiesOf(
  options: BrokerOptions,
): Pick<
  BrokerParts,
  | 'chosenBounds'
  | 'queueFullPolicy'
  | 'queueQos0'
  | 'publishRatePolicy'
  | 'sessionTakeover'
  | 'unavailablePolicy'
> {
  const {
    queueFullPolicy = defaultPolicies.queueFullPolicy,
    publishRatePolicy = defaultPolicies.publishRatePolicy,
    sessionTakeover = defaultPolicies.sessionTakeover,
    unavailablePolicy = defaultPolicies.unavailablePolicy,
    queueQos0 = false,
  } = options;
  checkOneOf('queueFullPolicy', queueFullPolicy, queueFullPolicies);
  checkOneOf('publishRatePolicy', publishRatePolicy, publishRatePolicies);
  checkOneOf('sessionTakeover', sessionTakeover, sessionTakeovers);
  checkOneOf('unavailablePolicy', unavailablePolicy, unavailablePolicies);
  checkOneOf('queueQos0', queueQos0, [true, false]);
  const chosenBounds = chooseBounds({}, options.limits ?? {});
  return {
    chosenBounds,
    queueFullPolicy,
    queueQos0,
    publishRatePolicy,
    sessionTakeover,
    unavailablePolicy,
  };
}

function checkOneOf<Name>(option: string, name: Name, names: readonly Name[]): void {
  if (!names.includes(name)) {
    throw new RangeError(`${option}: expected one of ${names.join(', ')}`);
  }
}
