import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ReasonCode } from '@godwit/protocol';
import { testBroker } from '../testing/test-broker.ts';
import { banQueryMethod } from './ban-query.ts';

test('the query for a ban is answered, and opens no session', async () => {
  const { broker, client } = testBroker({ bans: [{ kind: 'username', value: 'eve' }] });
  const answers = { eve: ReasonCode.banned, ada: ReasonCode.badAuthenticationMethod };
  for (const [username, expected] of Object.entries(answers)) {
    const properties = { authenticationMethod: banQueryMethod };
    equal((await client().connect({ username, properties })).reasonCode, expected);
  }
  equal(broker.metrics.sessions, 0);
});
