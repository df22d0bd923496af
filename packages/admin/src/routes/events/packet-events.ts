/** The packets of one broker as a source of events. */
import type { TraceFilter } from '@godwit/broker';
import type { AdminSystem } from '../../admin-system.ts';
import type { EventSource } from '../../http/events.ts';

/** Sends an event for each packet that matches `filter`, until the reader stops it. */
export function packetEvents({ broker }: AdminSystem, filter: TraceFilter): EventSource {
  return send => broker.tracer.start(filter, ({ direction, ...data }) => send(direction, data));
}
