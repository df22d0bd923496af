/** Totals over all connections and sessions of a broker. */
import type { ProtocolVersion } from '@godwit/protocol';
import type { Connection } from '../connection/connection.ts';
import { Phase } from '../connection/phase.ts';
import type { InspectContext } from './inspect-context.ts';

export interface Totals {
  /** Clients that are connected, by protocol version. */
  readonly clients: Record<ProtocolVersion, number>;
  readonly sessionsDurable: number;
  /** QoS 1 and 2 messages that are queued in sessions, or wait for a balanced group. */
  readonly queuedMessages: number;
  readonly queuedBytes: number;
  /** Messages with QoS 1 and 2 that were sent and are not acknowledged. */
  readonly inflightMessages: number;
  /** Bytes that wait in all outboxes. */
  readonly outboundBytes: number;
  readonly wills: number;
}

/** Connections or sessions counted before yielding to the event loop. */
const countedAtOnce = 5_000;

/** Visits all connections and sessions in batches. Each takes about 50 ns. */
export async function totalsOf(
  context: InspectContext,
  connections: Iterable<Connection>,
): Promise<Totals> {
  const { clock, sessions } = context;
  let seen = 0;
  const clients: Record<ProtocolVersion, number> = { 3: 0, 4: 0, 5: 0 };
  let outboundBytes = 0;
  for (const { phase, version, outbox } of connections) {
    if (phase === Phase.open) clients[version] += 1;
    outboundBytes += outbox.queuedBytes;
    seen += 1;
    if (seen % countedAtOnce === 0) await new Promise<void>(next => clock.defer(next));
  }
  let sessionsDurable = 0;
  let queuedMessages = 0;
  let queuedBytes = 0;
  let inflightMessages = 0;
  let wills = 0;
  for (const session of sessions.values()) {
    const { durable, queue } = session;
    if (durable !== null) sessionsDurable += 1;
    queuedMessages += queue.length;
    queuedBytes += queue.bytes;
    inflightMessages += session.inflightMessages;
    if (session.will !== null) wills += 1;
    seen += 1;
    if (seen % countedAtOnce === 0) await new Promise<void>(next => clock.defer(next));
  }
  for (const { messages, holders } of context.groups.values()) {
    queuedMessages += messages;
    for (const { queue } of holders) queuedBytes += queue.bytes;
  }
  return {
    clients,
    sessionsDurable,
    queuedMessages,
    queuedBytes,
    inflightMessages,
    outboundBytes,
    wills,
  };
}
