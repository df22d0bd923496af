/** The compiler runs most of this file: each marked line must be an error. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { type RequestParts, requestTarget } from '../request-target.ts';
import type { PhrasedRequest } from '../wording/request-text.ts';
import type { ApiAnswer, ApiArguments, RouteName } from './api-contract.ts';

function target<Name extends RouteName>(name: Name, ...[request]: ApiArguments<Name>): string {
  return Object.values(requestTarget(name, (request ?? {}) as RequestParts)).join(' ');
}

test('a call names its route, and its values are encoded', () => {
  deepEqual(
    [
      target('get /status'),
      target('get /clients', {
        query: { connected: false, limit: 5, find: undefined, attr: { 'a.b': 'x&y' } },
      }),
      target('get /retained/tree', { query: { prefix: '' } }),
      target('delete /queues/{name}/jobs/{offset}', { params: { name: 'a b', offset: 7 } }),
      ...['..', 'ä/b', '@x'].map(clientId =>
        target('get /clients/{clientId}', { params: { clientId } }),
      ),
    ],
    [
      'GET api/v1/status',
      'GET api/v1/clients?connected=false&limit=5&attr.a.b=x%26y',
      'GET api/v1/retained/tree?prefix=',
      'DELETE api/v1/queues/a%20b/jobs/7',
      'GET api/v1/clients/@name=Li4',
      'GET api/v1/clients/@name=w6QvYg',
      'GET api/v1/clients/@name=QHg',
    ],
  );
});

void ((status: ApiAnswer<'get /status'>) => [
  // @ts-expect-error: no such path
  target('get /client'),
  // @ts-expect-error: no such method
  target('put /clients'),
  // @ts-expect-error: the path has a parameter
  target('get /clients/{clientId}'),
  // @ts-expect-error: no such parameter
  target('get /clients/{clientId}', { params: { id: 'a' } }),
  // @ts-expect-error: no such key
  target('get /clients', { query: { order: 'clientId' } }),
  // @ts-expect-error: no such order
  target('get /clients', { query: { sort: 'age' } }),
  // @ts-expect-error: the query needs a topic
  target('get /receivers'),
  // @ts-expect-error: the route takes no query
  target('get /status', { query: { limit: 1 } }),
  // @ts-expect-error: the body is missing
  target('post /messages'),
  // @ts-expect-error: no such QoS
  target('post /messages', { body: { topic: 'a', qos: 3 } }),
  // @ts-expect-error: no such field
  status.uptime,
]);

type Audited = Exclude<RouteName, `get ${string}`> | 'get /trace' | 'publish /mqtt' | 'reload /';
// Every audited request has a phrase in `request-text.ts`, and every phrase has a request.
void ((audited: Audited, phrased: PhrasedRequest): [PhrasedRequest, Audited] => [audited, phrased]);
