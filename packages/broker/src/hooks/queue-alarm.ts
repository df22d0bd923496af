/** The warning that a session's queue is nearly full or full. */

/** A queue is nearly full from this fraction of a bound. */
export const nearlyFullFraction = 0.8;

/** A warning that a queue is filling up. Each level repeats only after the queue has emptied. */
export interface QueueAlarm {
  readonly clientId: string;
  /** `nearly-full`: at 80 % of a bound. `full`: the queue has no room, and the policy applies. */
  readonly level: 'nearly-full' | 'full';
  readonly messages: number;
  readonly messagesMax: number;
  readonly bytes: number;
  readonly bytesMax: number;
}
