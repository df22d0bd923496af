/** The metrics of tenants, with the label `mount_point`. A broker without mount points has none. */
import type { Broker } from '@godwit/broker';
import { type TenantFigure, tenantFigures } from '@godwit/broker/internal';
import { info, type Measurement, type MetricInfo } from './metric.ts';

export const tenantHelp: Readonly<Record<TenantFigure, string>> = {
  connections: 'Connected clients of a tenant.',
  sessions: 'Sessions of a tenant, connected or not.',
  retainedMessages: 'Retained and delayed messages of a tenant.',
  retainedBytes: 'Bytes of the retained and delayed messages of a tenant.',
  queuedBytes: 'Bytes that wait in the queues of a tenant.',
  connects: 'Accepted connections of a tenant.',
  messagesIn: 'Messages from the clients of a tenant.',
  bytesIn: 'Payload bytes from the clients of a tenant.',
  messagesOut: 'Messages to the clients of a tenant.',
  bytesOut: 'Payload bytes to the clients of a tenant.',
  refusals: 'Refusals, forced disconnects and dropped messages of a tenant.',
  pauses: 'Times that the rate limit of a tenant has paused one of its clients.',
};

const names: Readonly<Record<TenantFigure, string>> = {
  connections: 'connections',
  sessions: 'sessions',
  retainedMessages: 'retained_messages',
  retainedBytes: 'retained_bytes',
  queuedBytes: 'queued_bytes',
  connects: 'connects_total',
  messagesIn: 'received_messages_total',
  bytesIn: 'received_bytes_total',
  messagesOut: 'sent_messages_total',
  bytesOut: 'sent_bytes_total',
  refusals: 'refusals_total',
  pauses: 'pauses_total',
};

export const tenantMetrics: readonly MetricInfo[] = tenantFigures.map(figure =>
  info(
    `godwit_tenant_${names[figure]}`,
    names[figure].endsWith('_total') ? 'counter' : 'gauge',
    tenantHelp[figure],
  ),
);

export function measuredTenants({ tenants }: Broker): Measurement[] {
  const all = tenants.labelled();
  return (all.length === 0 ? [] : tenantFigures).map((figure, at) => ({
    info: tenantMetrics[at],
    values: all.map(one => ({ labels: { mount_point: one.mountPoint }, value: one[figure] })),
  }));
}
