/** The packets of one broker as a source of events. */
import type { TraceFilter } from '@godwit/broker';
import type { AdminSystem } from '../admin-system.ts';
import type { EventSource } from '../http/events.ts';

/** The matching packets of one broker, without an end. */
export function packetEvents({ broker }: AdminSystem, filter: TraceFilter): EventSource {
  return send => broker.tracer.start(filter, ({ direction, ...data }) => send(direction, data));
}
