/** Hooks that were written for version 0.1.0 keep working. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testBroker } from '../testing/test-broker.ts';
import { checkHooks } from './check-hooks.ts';

test('isStillWelcome may answer only when it objects', async () => {
  const banned = new Set<string>();
  const { connected, broker } = testBroker({
    hooks: {
      isStillWelcome: ({ clientId }) => (banned.has(clientId) ? false : (undefined as never)),
    },
  });
  await connected({ clientId: 'a' });
  assert.equal(await broker.reauthorize(), 0);
  banned.add('a');
  assert.equal(await broker.reauthorize(), 1);
});

test('a helper that a hook calls may have a name close to that of a hook', () => {
  const hooks = {
    authenticated: (): boolean => true,
    authorizePublish(): boolean {
      return this.authenticated();
    },
  };
  assert.doesNotThrow(() => checkHooks(hooks));
  assert.throws(
    () => checkHooks({ ...hooks, authorizePublish: () => true }),
    /did you mean authenticate/,
  );
});
