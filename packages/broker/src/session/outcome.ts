/** The result of offering a message to one session. */
import type { Metrics } from '../metrics/metrics.ts';
import type { RefusalCause } from '../refusals/causes.ts';

export const OfferOutcome = {
  /** Sent or queued. */
  accepted: 0,
  away: 1,
  slowClient: 2,
  tooLarge: 3,
  queueFull: 4,
  storageFull: 5,
  unauthorized: 6,
} as const;
export type OfferOutcome = (typeof OfferOutcome)[keyof typeof OfferOutcome];

/** The cause under which the operator sees a drop. */
export const dropCauses: Partial<Record<OfferOutcome, RefusalCause>> = {
  [OfferOutcome.slowClient]: 'slow_client',
  [OfferOutcome.tooLarge]: 'packet_size',
  [OfferOutcome.queueFull]: 'queue_full',
  [OfferOutcome.storageFull]: 'storage_full',
  [OfferOutcome.unauthorized]: 'not_authorized',
};

/** Counts a dropped message. QoS 0 for an offline client does not count as a drop. */
export function countDrop(metrics: Metrics, outcome: OfferOutcome): void {
  if (outcome === OfferOutcome.slowClient) metrics.messagesDroppedSlowClient += 1;
  else if (outcome === OfferOutcome.tooLarge) metrics.messagesDroppedTooLarge += 1;
  else if (outcome === OfferOutcome.queueFull) metrics.messagesDroppedQueueFull += 1;
  else if (outcome === OfferOutcome.storageFull) metrics.messagesDroppedStorageFull += 1;
  else if (outcome === OfferOutcome.unauthorized) metrics.messagesDroppedUnauthorized += 1;
}
