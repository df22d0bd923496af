/** The figures that are kept for each tenant. */

/** The figures that only grow. Bytes are those of payloads. */
export const tenantCounters = [
  'connects',
  'messagesIn',
  'bytesIn',
  'messagesOut',
  'bytesOut',
  'refusals',
  'pauses',
] as const;

/** The figures that tell what a tenant holds now. */
export const tenantGauges = [
  'connections',
  'sessions',
  'retainedMessages',
  'retainedBytes',
  'queuedBytes',
] as const;

export type TenantGauge = (typeof tenantGauges)[number];
export type TenantFigure = (typeof tenantCounters)[number] | TenantGauge;
export const tenantFigures: readonly TenantFigure[] = [...tenantGauges, ...tenantCounters];

export type TenantUsage = { readonly mountPoint: string } & Record<TenantFigure, number>;

/** Adds up the figures of several tenants, or of one tenant's homes. */
export function summedUsage(mountPoint: string, parts: readonly TenantUsage[]): TenantUsage {
  const sum = { mountPoint } as TenantUsage;
  for (const figure of tenantFigures)
    sum[figure] = parts.reduce((total, part) => total + part[figure], 0);
  return sum;
}

/** What one home knows of a tenant's trouble. */
export interface TenantState {
  readonly mountPoint: string;
  /** A rate of the tenant has held its clients back within the last second. */
  readonly isSlowed: boolean;
  /** The clients that have lost a steady connection, and are not back. */
  readonly missing: number;
  /** The connections of its devices, without those of web pages. */
  readonly connections: number;
}
