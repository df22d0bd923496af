/** What the parts of one broker share: handed to connections, sessions and handlers. */
import type { Random } from '@godwit/runtime';
import type { HttpRequest } from '@godwit/transport';
import type { Admission } from './admission/admission.ts';
import type { AttributeTable } from './attributes/attribute-table.ts';
import type { PublishRatePolicy } from './connection/inbound-rate.ts';
import type { UnfinishedConnects } from './connection/unfinished-connects.ts';
import type { Durability } from './durable/durability.ts';
import type { HookRunner } from './hooks/hook-runner.ts';
import type { AsyncHooks } from './hooks/hooks.ts';
import type { LoadMonitor } from './load/load-monitor.ts';
import type { Turns } from './load/turns.ts';
import type { Latencies } from './metrics/latencies.ts';
import type { MessageCounts } from './metrics/message-counts.ts';
import type { Metrics } from './metrics/metrics.ts';
import type { Flusher } from './output/flusher.ts';
import type { OutboundBudget } from './output/outbound-budget.ts';
import type { SlabPool } from './output/slab-pool.ts';
import type { Retained } from './retained/retained.ts';
import type { QueueGate } from './routing/queue-gate.ts';
import type { Router } from './routing/router.ts';
import type { QueueTotal } from './session/delivery.ts';
import type { SessionTakeover } from './session/session-owner.ts';
import type { SessionTable } from './session/session-table.ts';
import type { Features } from './settings/features.ts';
import type { Limits } from './settings/limits.ts';
import type { QueueFullPolicy } from './settings/queue-full-policy.ts';
import type { SteadyClock } from './time/steady-clock.ts';
import type { TimerWheel } from './time/timer-wheel.ts';

export interface Context {
  readonly clock: SteadyClock;
  readonly random: Random;
  readonly limits: Limits;
  readonly features: Features;
  /** Payloads that say they are UTF-8 are checked. */
  readonly checkPayloadFormat: boolean;
  readonly hooks: AsyncHooks;
  readonly hookRunner: HookRunner;
  /** The HTTP request of each WebSocket connection, until its CONNECT arrives. */
  readonly httpRequests: WeakMap<object, HttpRequest>;
  readonly metrics: Metrics;
  readonly received: MessageCounts;
  readonly sent: MessageCounts;
  readonly latencies: Latencies;
  readonly wheel: TimerWheel;
  readonly flusher: Flusher;
  readonly slabs: SlabPool;
  readonly turns: Turns;
  readonly router: Router;
  readonly retained: Retained;
  readonly sessions: SessionTable;
  readonly attributes: AttributeTable;
  readonly admission: Admission;
  readonly load: LoadMonitor;
  readonly outbound: OutboundBudget;
  readonly unfinished: UnfinishedConnects;
  readonly queued: QueueTotal;
  readonly queueGate: QueueGate;
  readonly queueFullPolicy: QueueFullPolicy;
  readonly publishRatePolicy: PublishRatePolicy;
  readonly sessionTakeover: SessionTakeover;
  /** Null for a broker without a storage engine: nothing survives it. */
  readonly durability: Durability | null;
}
