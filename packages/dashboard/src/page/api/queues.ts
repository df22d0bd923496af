/** The calls of the HTTP API that concern work queues, and the removal of a queue or stream. Only the managing pages load them. */
import type { HistoryPage } from '@godwit/broker';
import type { Query } from '../format/query.ts';
import { pathSegment } from './api.ts';
import { request } from './request.ts';
import type { DeadJob, Job, JobList, Queue } from './streams.ts';

const queue = (name: string): string => `/queues/${pathSegment(name)}`;

export const queuesApi = {
  queues: (signal: AbortSignal) => request<{ items: Queue[] }>('GET', '/queues', { signal }),
  deadJobs: (name: string, query: Query, signal: AbortSignal) =>
    request<HistoryPage<DeadJob>>('GET', `${queue(name)}/dead-letters`, {
      query,
      signal,
    }),
  jobs: (name: string, query: Query, signal: AbortSignal) =>
    request<HistoryPage<Job>>('GET', `${queue(name)}/jobs`, { query, signal }),
  retryJob: (name: string, list: JobList, offset: number) =>
    request<unknown>('POST', `${queue(name)}/${list}/${offset}/retry`),
  deleteJob: (name: string, list: JobList, offset: number) =>
    request<unknown>('DELETE', `${queue(name)}/${list}/${offset}`),
  act: (name: string, action: 'retry' | 'purge') =>
    request<unknown>('POST', `${queue(name)}/${action}`),
  deleteDeadJobs: (name: string) => request<unknown>('DELETE', `${queue(name)}/dead-letters`),
};

/** Makes a stored stream or queue `gone`; deletes the data of one that is gone. */
export function removeBacklog(kind: 'streams' | 'queues', name: string): Promise<unknown> {
  return request('DELETE', `/${kind}/${pathSegment(name)}`);
}
