/** Through our broker from every client to every other, and between versions. */
import { after, before, suite, test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { exchangeSuite, messagesInOrder } from '../support/exchange.ts';
import { godwitClient } from '../support/godwit-client.ts';
import { suiteMs } from '../support/inbox.ts';
import { skipWhereMissing } from '../support/installed.ts';
import { mosquittoClients } from '../support/mosquitto-clients.ts';
import { mqttJs } from '../support/mqtt-js.ts';
import { Paho } from '../support/paho.ts';
import { type Server, socketBroker } from '../support/server.ts';
import { allQoS, allVersions, type Software, versionNames } from '../support/software.ts';

const all: readonly Software[] = [godwitClient, mosquittoClients, new Paho(), mqttJs];

suite('through our broker', { timeout: suiteMs }, () => {
  const fixture = new Fixture({ after });
  let server: Server;
  before(async () => {
    server = fixture.own(await socketBroker());
    for (const software of all) fixture.own(software);
  });
  const port = (): number => server.port;

  suite('our own client', () => {
    const pair = { publisher: godwitClient, subscriber: godwitClient, port };
    for (const version of allVersions) exchangeSuite(pair, version);
  });

  for (const publisher of all) {
    for (const subscriber of all) {
      if (publisher === subscriber) continue;
      const skip = skipWhereMissing(publisher.missing || subscriber.missing);
      suite(`${publisher.name} to ${subscriber.name}`, { skip, concurrency: 4 }, () => {
        for (const [from, to] of [
          [5, 5],
          [4, 4],
          [5, 4],
          [4, 5],
          [5, 3],
          [3, 5],
        ] as const) {
          const versions = `${versionNames[from]} to ${versionNames[to]}`;
          for (const qos of allQoS) {
            test(`${versions}, QoS ${qos}`, () =>
              messagesInOrder({ publisher, subscriber, port }, [from, to], qos));
          }
        }
      });
    }
  }
});
