/** The series that the charts draw from each sample. The dashboard imports this file too. */
import type { Sample } from './sampler.ts';

export const chartSeries = {
  received: ({ perSecond }) => perSecond.messagesReceived,
  sent: ({ perSecond }) => perSecond.messagesSent,
  dropped: ({ bounds }) =>
    Object.entries(bounds)
      .filter(([name]) => name.startsWith('messagesDropped'))
      .reduce((sum, [, count]) => sum + count, 0),
  bytesIn: ({ perSecond }) => perSecond.bytesReceived,
  bytesOut: ({ perSecond }) => perSecond.bytesSent,
  connections: ({ now }) => now.connectionsOpen,
  queued: ({ totals }) => totals?.queuedMessages ?? null,
  inflight: ({ totals }) => totals?.inflightMessages ?? null,
  delivery50: ({ latencyMs }) => latencyMs.delivery?.p50 ?? null,
  delivery99: ({ latencyMs }) => latencyMs.delivery?.p99 ?? null,
  storage99: ({ latencyMs }) => latencyMs.storage?.p99 ?? null,
  loop50: ({ loopDelayMs }) => loopDelayMs?.p50 ?? null,
  loop99: ({ loopDelayMs }) => loopDelayMs?.p99 ?? null,
} as const satisfies Record<string, (sample: Sample) => number | null>;

export type SeriesName = keyof typeof chartSeries;
export const seriesNames = Object.keys(chartSeries) as SeriesName[];
