import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { Identity } from './identity.ts';

const recheck = { beforeRefusal: () => undefined };

for (const [title, options, site] of [
  ['a login', {}, 'north'],
  ['a login from a database', { passwordDigest: 'secret' }, 'north'],
  ['a revoked login', { recheck, revision: () => null }, 'north'],
  [
    'a rechecked login',
    { recheck, revision: () => ({ newAttributes: { site: 'south' } }) },
    'south',
  ],
] as const) {
  test(`a hook that logs the identity of ${title} shows its attributes and nothing internal`, () => {
    const identity = new Identity({ source: 'sql', attributes: { site: 'north' }, ...options });
    deepEqual(JSON.parse(JSON.stringify(identity)), {
      source: 'sql',
      isAnonymous: false,
      attributes: { site },
    });
  });
}
