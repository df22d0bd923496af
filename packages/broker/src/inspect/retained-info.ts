/** A retained message as those who look into a broker see it. */
import type { QoS } from '@godwit/protocol';
import type { Message } from '../message/message.ts';
import type { SteadyClock } from '../time/steady-clock.ts';

export interface RetainedInfo {
  readonly topic: string;
  /** To be read only. */
  readonly payload: Uint8Array;
  readonly qos: QoS;
  /** Client identifier of who published it in this run of the broker; '' where that is not known. */
  readonly publisher: string;
  /** Wall time in milliseconds at which it expires; 0 when it never does. */
  readonly expiresAtMs: number;
  /** Wall time in whole seconds at which it was set; 0 where that was in an earlier run. */
  readonly setAtSeconds: number;
}

/** One level of the tree of topics. */
export interface RetainedLevel {
  readonly name: string;
  /** Of the topic that ends here; null when it has none. */
  readonly message: RetainedInfo | null;
  /** Topics further down that have one, counted to 1,000. */
  readonly below: number;
}

export function retainedInfo(message: Message, clock: SteadyClock): RetainedInfo {
  const { topic, bytes, payloadStart, payloadEnd, qos, publisher } = message;
  const expiresAtMs = clock.toCalendar(message.expiresAtMs);
  const { retainedAtSeconds: setAtSeconds } = message;
  const payload = bytes.subarray(payloadStart, payloadEnd);
  return { topic, payload, qos, publisher, expiresAtMs, setAtSeconds };
}
