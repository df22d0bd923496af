/** Our broker with Debian's python3-paho-mqtt. */
import { after, before, suite } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { exchangeSuite } from '../support/exchange.ts';
import { suiteMs } from '../support/inbox.ts';
import { skipWhereMissing } from '../support/installed.ts';
import { Paho } from '../support/paho.ts';
import { type Server, socketBroker } from '../support/server.ts';
import { allVersions } from '../support/software.ts';

const paho = new Paho();

suite('paho', { skip: skipWhereMissing(paho.missing), timeout: suiteMs }, () => {
  const fixture = new Fixture({ after });
  let server: Server;
  before(async () => {
    server = fixture.own(await socketBroker());
    fixture.own(paho);
  });

  const pair = { publisher: paho, subscriber: paho, port: () => server.port };
  for (const version of allVersions) exchangeSuite(pair, version);
});
