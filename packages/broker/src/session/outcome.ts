/** What became of a message that one session was offered. */
import type { Metrics } from '../metrics/metrics.ts';

export const Outcome = {
  /** Sent, or kept until it can be. */
  taken: 0,
  away: 1,
  slowClient: 2,
  tooLarge: 3,
  queueFull: 4,
  storageFull: 5,
  unauthorized: 6,
} as const;
export type Outcome = (typeof Outcome)[keyof typeof Outcome];

/** Counts a message that is given up; one for a client that is away is no loss. */
export function countDrop(metrics: Metrics, outcome: Outcome): void {
  if (outcome === Outcome.slowClient) metrics.messagesDroppedSlowClient += 1;
  else if (outcome === Outcome.tooLarge) metrics.messagesDroppedTooLarge += 1;
  else if (outcome === Outcome.queueFull) metrics.messagesDroppedQueueFull += 1;
  else if (outcome === Outcome.storageFull) metrics.messagesDroppedStorageFull += 1;
  else if (outcome === Outcome.unauthorized) metrics.messagesDroppedUnauthorized += 1;
}
