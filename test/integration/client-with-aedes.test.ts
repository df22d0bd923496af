/** Our client with npm's aedes, which speaks 3.1 and 3.1.1. */
import { after, before, suite } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { exchangeSuite } from '../support/exchange.ts';
import { godwitClient } from '../support/godwit-client.ts';
import { suiteMs } from '../support/inbox.ts';
import { type Server, startAedes } from '../support/server.ts';

suite('our client with aedes', { timeout: suiteMs }, () => {
  const fixture = new Fixture({ after });
  let server: Server;
  before(async () => {
    server = fixture.own(await startAedes());
  });

  const pair = {
    publisher: godwitClient,
    subscriber: godwitClient,
    // Aedes drains a session's queue gradually and sends new messages meanwhile.
    newMessagesOvertake: true,
    port: () => server.port,
  };
  for (const version of [3, 4] as const) exchangeSuite(pair, version);
});
