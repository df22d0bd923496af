/** Tells the protocol errors that are hits of a limit from all others, and counts them. */
import { ProtocolError, ReasonCode } from '@godwit/protocol';
import type { Metrics } from './metrics.ts';

/** An answer exceeds the Maximum Packet Size that the client chose. No limit of the broker is hit. */
export class AnswerTooLarge extends ProtocolError {
  constructor() {
    super(ReasonCode.packetTooLarge, 'the answer exceeds Maximum Packet Size');
  }
}

const counters: Readonly<Record<number, keyof Metrics | undefined>> = {
  [ReasonCode.packetTooLarge]: 'packetsRefusedSize',
  [ReasonCode.qosNotSupported]: 'publishesRefusedQoS',
  [ReasonCode.topicAliasInvalid]: 'publishesRefusedAlias',
  [ReasonCode.receiveMaximumExceeded]: 'publishesRefusedInflight',
};

export function countLimitHit(metrics: Metrics, reasonCode: number, error: unknown): void {
  const counter = counters[reasonCode];
  if (counter !== undefined && !(error instanceof AnswerTooLarge)) metrics[counter] += 1;
}
