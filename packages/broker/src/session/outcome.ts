/** The result of offering a message to one session. */
import type { Metrics } from '../metrics/metrics.ts';
import type { RefusalCause } from '../refusals/causes.ts';

export const Outcome = {
  /** Sent or queued. */
  accepted: 0,
  away: 1,
  slowClient: 2,
  tooLarge: 3,
  queueFull: 4,
  storageFull: 5,
  unauthorized: 6,
} as const;
export type Outcome = (typeof Outcome)[keyof typeof Outcome];

/** The cause under which the operator sees a drop. */
export const dropCauses: Partial<Record<Outcome, RefusalCause>> = {
  [Outcome.slowClient]: 'slow_client',
  [Outcome.tooLarge]: 'packet_size',
  [Outcome.queueFull]: 'queue_full',
  [Outcome.storageFull]: 'storage_full',
  [Outcome.unauthorized]: 'not_authorized',
};

/** Counts a dropped message. QoS 0 for an offline client does not count as a drop. */
export function countDrop(metrics: Metrics, outcome: Outcome): void {
  if (outcome === Outcome.slowClient) metrics.messagesDroppedSlowClient += 1;
  else if (outcome === Outcome.tooLarge) metrics.messagesDroppedTooLarge += 1;
  else if (outcome === Outcome.queueFull) metrics.messagesDroppedQueueFull += 1;
  else if (outcome === Outcome.storageFull) metrics.messagesDroppedStorageFull += 1;
  else if (outcome === Outcome.unauthorized) metrics.messagesDroppedUnauthorized += 1;
}
