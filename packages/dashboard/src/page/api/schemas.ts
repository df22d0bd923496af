/** The calls of the HTTP API that concern schemas, apart from storing them. */
import type { SchemaAnswer as Schema } from '@godwit/admin';
import { pathSegment } from './api.ts';
import { request } from './request.ts';

export type { Schema };

export const schemasApi = {
  list: (signal: AbortSignal) =>
    request<{ items: readonly Schema[] }>('GET', '/schemas', { signal }),
  test: (name: string, payload: string) =>
    request<{ error: string | null }>('POST', `/schemas/${pathSegment(name)}/test`, {
      body: { payload },
    }),
};
