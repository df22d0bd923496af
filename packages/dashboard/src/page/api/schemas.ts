/** The calls of the HTTP API that concern schemas, apart from storing them. */
import type { SchemaAnswer as Schema } from '@godwit/admin';
import { call } from './request.ts';

export type { Schema };

export const schemasApi = {
  list: (signal: AbortSignal) => call('get /schemas', { signal }),
  test: (name: string, payload: string) =>
    call('post /schemas/{name}/test', { params: { name }, body: { payload } }),
};
