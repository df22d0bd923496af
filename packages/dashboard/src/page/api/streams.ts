/** The calls of the HTTP API that concern streams and work queues, and their responses. */
import type { MessageAnswer as StoredMessage } from '@godwit/admin';
import type {
  DeadLetter,
  HistoryPage,
  QueueInfo as Queue,
  Series,
  StreamInfo as Stream,
  WaitingJob,
} from '@godwit/broker';
import { fromBase64 } from '../format/payload.ts';
import type { Query } from '../format/query.ts';
import { pathSegment } from './api.ts';
import { request } from './request.ts';

export type { Queue, Series, StoredMessage, Stream };
export type Backlog = Stream | Queue;
export type Job = StoredMessage<WaitingJob>;
export type JobList = 'jobs' | 'dead-letters';
export type DeadJob = StoredMessage<DeadLetter>;

export function bytesOf({ payload, encoding }: StoredMessage): Uint8Array {
  return encoding === 'base64' ? fromBase64(payload) : new TextEncoder().encode(payload);
}

const stream = (name: string): string => `/streams/${pathSegment(name)}`;

export const streamsApi = {
  /** @param topic selects the streams that keep this topic */
  streams: (signal: AbortSignal, topic?: string) =>
    request<{ items: Stream[] }>('GET', '/streams', { query: { topic }, signal }),
  /** The first `limit` messages. One request scans only a part of a stream, so it may take several. */
  async messages(
    name: string,
    query: Query,
    limit: number,
    signal?: AbortSignal,
  ): Promise<StoredMessage[]> {
    const found: StoredMessage[] = [];
    for (let cursor: string | null = ''; cursor !== null && found.length < limit; ) {
      const page: HistoryPage<StoredMessage> = await request('GET', `${stream(name)}/messages`, {
        query: { ...query, limit: limit - found.length, cursor },
        signal,
      });
      found.push(...page.items);
      cursor = page.next;
    }
    return found;
  },
  /** A whole series. Where two requests meet, two points may belong to one step. */
  async series(name: string, query: Query, signal: AbortSignal): Promise<Series> {
    const read = (more: Query) =>
      request<Series>('GET', `${stream(name)}/series`, {
        query: { ...query, ...more },
        signal,
      });
    let all = await read({});
    while (all.next !== null) {
      const page = await read({
        cursor: all.next,
        ...(all.field !== null && { field: all.field }),
      });
      all = {
        ...page,
        fields: [...new Set([...all.fields, ...page.fields])],
        messages: all.messages + page.messages,
        points: [...all.points, ...page.points],
      };
    }
    return all;
  },
};
