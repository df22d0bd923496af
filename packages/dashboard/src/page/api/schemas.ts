/** The calls of the HTTP API that concern schemas, apart from storing them. */
import { pathSegment } from './api.ts';
import { request } from './request.ts';

export interface Schema {
  readonly name: string;
  readonly filter: string;
  readonly onMismatch: 'refuse' | 'mark';
  readonly isStored: boolean;
}

export const schemasApi = {
  list: (signal: AbortSignal) =>
    request<{ items: readonly Schema[] }>('GET', '/schemas', { signal }),
  test: (name: string, payload: string) =>
    request<{ error: string | null }>('POST', `/schemas/${pathSegment(name)}/test`, {
      body: { payload },
    }),
};
