import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { adminBench } from '../../testing/admin-bench.ts';

const ada = { name: 'ada', groups: ['staff'] };

for (const method of ['PATCH', 'DELETE']) {
  test(`${method} changes a user only if no other change has come first`, async t => {
    const { system, call } = await adminBench(t);
    for (const [meanwhile, refusal] of [
      [ada, undefined],
      [{ ...ada, groups: [] }, 412],
      [undefined, 404],
    ] as const) {
      let stored: object | undefined = ada;
      let isChanged = false;
      const change = async (check: () => void): Promise<boolean> => {
        stored = meanwhile;
        check();
        isChanged = true;
        return true;
      };
      const users = {
        get: () => stored,
        list: () => [].values(),
        put: (_name: string, _fields: object, check: () => void) => change(check),
        remove: (_name: string, check: () => void) => change(check),
      };
      Object.assign(system, { users });
      const etag = (await call('/api/v1/users/ada')).headers.get('etag')!;
      const headers = { 'content-type': 'application/json', 'if-match': etag };
      const { ok, status } = await call('/api/v1/users/ada', {
        method,
        headers,
        body: method === 'PATCH' ? '{"groups":["admins"]}' : null,
      });
      equal(ok ? undefined : status, refusal);
      equal(isChanged, ok);
    }
  });
}
