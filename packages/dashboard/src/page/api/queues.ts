/** The calls of the HTTP API that concern work queues, and the removal of a queue or stream. Only the managing pages load them. */

import type { ApiQuery } from '@godwit/admin/internal';
import { call } from './request.ts';
import type { JobList } from './streams.ts';

export const queuesApi = {
  queues: (signal: AbortSignal) => call('get /queues', { signal }),
  deadJobs: (
    name: string,
    query: ApiQuery<'get /queues/{name}/dead-letters'>,
    signal: AbortSignal,
  ) => call('get /queues/{name}/dead-letters', { params: { name }, query, signal }),
  jobs: (name: string, query: ApiQuery<'get /queues/{name}/jobs'>, signal: AbortSignal) =>
    call('get /queues/{name}/jobs', { params: { name }, query, signal }),
  retryJob: (name: string, list: JobList, offset: number) =>
    call(`post /queues/{name}/${list}/{offset}/retry`, { params: { name, offset } }),
  deleteJob: (name: string, list: JobList, offset: number) =>
    call(`delete /queues/{name}/${list}/{offset}`, { params: { name, offset } }),
  act: (name: string, action: 'retry' | 'purge') =>
    call(`post /queues/{name}/${action}`, { params: { name } }),
  deleteDeadJobs: (name: string) =>
    call('delete /queues/{name}/dead-letters', { params: { name } }),
};

/** Makes a stored stream or queue `gone`; deletes the data of one that is gone. */
export function removeBacklog(kind: 'streams' | 'queues', name: string): Promise<unknown> {
  return call(`delete /${kind}/{name}`, { params: { name } });
}
