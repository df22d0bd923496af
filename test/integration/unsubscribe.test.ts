/** UNSUBSCRIBE from paho and MQTT.js to our broker, in all versions. */
import { deepEqual, equal } from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { freshTopic } from '../support/exchange.ts';
import { suiteMs } from '../support/inbox.ts';
import { skipWhereMissing } from '../support/installed.ts';
import { mqttJs } from '../support/mqtt-js.ts';
import { Paho } from '../support/paho.ts';
import { type Server, socketBroker } from '../support/server.ts';
import { allVersions, versionNames } from '../support/software.ts';

for (const library of [new Paho(), mqttJs]) {
  suite(library.name, { skip: skipWhereMissing(library.missing), timeout: suiteMs }, () => {
    const fixture = new Fixture({ after });
    let server: Server;
    before(async () => {
      server = fixture.own(await socketBroker());
      fixture.own(library);
    });

    for (const version of allVersions) {
      test(`version ${versionNames[version]}: no more messages`, async () => {
        const topic = freshTopic();
        const filters = [`${topic}/+`, `${topic}/a`, `${topic}/b`];
        await using client = await library.open(server.port, { version, filters });
        const first = await client.unsubscribe(filters[0]);
        const second = await client.unsubscribe(filters[1]);
        const again = await client.unsubscribe(filters[1]);
        if (version === 5) deepEqual([first, second, again], [[0], [0], [0x11]]);
        for (const name of ['a', 'b']) {
          await client.publish({ topic: `${topic}/${name}`, payload: name, qos: 1 });
        }
        const [message] = await client.take(1);
        equal(message.topic, `${topic}/b`);
      });
    }
  });
}
