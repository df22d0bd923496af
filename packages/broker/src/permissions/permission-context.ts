/** The services that are needed to check and revoke permissions. */
import type { Durability } from '../durable/durability.ts';
import type { HookRunner } from '../hooks/hook-runner.ts';
import type { AsyncHooks } from '../hooks/hooks.ts';
import type { Metrics } from '../metrics/metrics.ts';

export interface PermissionContext {
  readonly hooks: AsyncHooks;
  readonly hookRunner: HookRunner;
  readonly metrics: Metrics;
  readonly durability: Durability | null;
}
