/** The services that connections need from the rest of the broker. */

import type { HookRunner } from '../hooks/hook-runner.ts';
import type { LoadMonitor } from '../load/load-monitor.ts';
import type { MemoryBudget } from '../load/memory-budget.ts';
import type { Turns } from '../load/turns.ts';
import type { OutboxContext } from '../output/outbox.ts';
import type { WriterContext } from '../output/publish-writer.ts';
import type { RefusalLog } from '../refusals/refusal-log.ts';
import type { UnavailablePolicy } from '../refusals/temporary-refusal.ts';
import type { DepartureLog } from '../session/departure-log.ts';
import type { ChosenBounds } from '../settings/chosen-bounds.ts';
import type { ClientLimitTable } from '../settings/client-limits.ts';
import type { TenantTable } from '../tenants/tenant-table.ts';
import type { SteadyClock } from '../time/steady-clock.ts';
import type { TimerWheel } from '../time/timer-wheel.ts';
import type { PublishRatePolicy } from './inbound-rate.ts';
import type { UnfinishedConnects } from './unfinished-connects.ts';

export interface ConnectionContext extends OutboxContext, WriterContext {
  readonly memory: MemoryBudget;
  readonly chosenBounds: ChosenBounds;
  readonly clock: SteadyClock;
  readonly wheel: TimerWheel;
  readonly refusals: RefusalLog;
  readonly departures: DepartureLog;
  readonly clientLimits: ClientLimitTable;
  readonly tenants: TenantTable;
  readonly turns: Turns;
  readonly load: LoadMonitor;
  readonly unfinished: UnfinishedConnects;
  readonly waitingLogins: UnfinishedConnects;
  readonly hookRunner: HookRunner;
  readonly publishRatePolicy: PublishRatePolicy;
  readonly unavailablePolicy: UnavailablePolicy;
}
