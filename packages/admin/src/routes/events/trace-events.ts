/** Streams traced packets as events, up to the requested count and duration. */
import type { TraceFilter } from '@godwit/broker';
import { parseTopicFilter } from '@godwit/protocol';
import { z } from 'zod';
import type { AdminSystem } from '../../admin-system.ts';
import type { EventSource } from '../../http/events.ts';
import { Problem } from '../../http/problem.ts';
import { tenantQuery } from '../fields/tenant-field.ts';

const text = z.string().min(1).max(65_535).optional();

/** A packet filter, with upper bounds on the trace's packet count and duration. */
export interface TraceQuery extends TraceFilter {
  readonly packets: number;
  readonly seconds: number;
}

export const traceQuery = z.strictObject({
  clientId: text,
  ...tenantQuery,
  username: text,
  address: text,
  topic: text.describe('Selects the PUBLISH packets whose topic matches this filter.'),
  packets: z.coerce
    .number()
    .int()
    .min(1)
    .max(100_000)
    .default(1_000)
    .describe('The trace ends after this many packets.'),
  seconds: z.coerce
    .number()
    .int()
    .min(1)
    .max(3_600)
    .default(60)
    .describe('The trace ends after this time.'),
});

/** @throws Problem if the filter is empty or its topic filter is invalid */
export async function traceEvents(
  { clock }: AdminSystem,
  { packets, seconds, ...filter }: TraceQuery,
  open: (filter: TraceFilter) => Promise<EventSource>,
): Promise<EventSource> {
  checkFilter(filter);
  const source = await open(filter);
  return (send, end) => {
    let left = packets;
    const stop = source((event, data) => {
      if (event === 'sent' || event === 'received') left -= 1;
      send(event, data);
      if (left === 0) end();
    }, end);
    const timer = clock.after(seconds * 1000, end);
    return () => {
      timer.cancel();
      stop();
    };
  };
}

function checkFilter(filter: TraceFilter): void {
  if (Object.values(filter).every(value => value === undefined)) {
    throw new Problem(400, 'query: expected clientId, username, address or topic');
  }
  const { topic } = filter;
  if (topic !== undefined && parseTopicFilter(topic)?.share !== null) {
    throw new Problem(400, 'query.topic: expected a topic filter without $share');
  }
}
