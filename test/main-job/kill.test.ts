/** The main job as a user meets it: the command `godwit serve`, real sockets, MQTT.js and a kill. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@godwit/testkit';
import type { IClientOptions } from 'mqtt';
import { serveCommand } from '../support/command/serve-command.ts';
import { deadlineMs } from '../support/inbox.ts';
import { Site } from '../support/site.ts';

const versions: Record<string, IClientOptions> = {
  '5.0': { protocolVersion: 5, properties: { sessionExpiryInterval: 3600 } },
  '3.1.1': { protocolVersion: 4 },
  '3.1': { protocolVersion: 3, protocolId: 'MQIsdp' },
};

const values = Array.from({ length: 100 }, (_, n) => `${n}`);
const sessionOf = (name: string): IClientOptions => ({
  ...versions[name],
  clientId: name,
  clean: false,
});

test('acknowledged messages survive kill -9', async t => {
  const site = new Site(t);
  const args = ['-p', '0', '--data-dir', site.dataDir];
  const first = await serveCommand(site, args);
  for (const [name, version] of Object.entries(versions)) {
    const reader = await site.connectTo(first.url, sessionOf(name));
    await reader.subscribeAsync(`${name}/#`, { qos: 2 });
    await reader.endAsync();
    const sensor = await site.connectTo(first.url, version);
    await sensor.publishAsync(`door/${name}`, 'open', { qos: 1, retain: true });
    for (const qos of [1, 2] as const) {
      await Promise.all(values.map(value => sensor.publishAsync(`${name}/${qos}`, value, { qos })));
    }
  }
  await first.stop('SIGKILL');

  const second = await serveCommand(site, args);
  for (const name of Object.keys(versions)) {
    await t.test(`MQTT ${name} gets its backlog in order, and the retained message`, async () => {
      const received: string[] = [];
      const reader = await site.connectTo(second.url, sessionOf(name), received);
      await reader.publishAsync(`${name}/end`, 'now', { qos: 2 });
      await until(() => received.includes(`${name}/end now`), deadlineMs);
      const sent = [1, 2].flatMap(qos => values.map(value => `${name}/${qos} ${value}`));
      deepEqual(received.splice(0), [...sent, `${name}/end now`]);
      await reader.subscribeAsync(`door/${name}`);
      equal(await until(() => received[0], deadlineMs), `door/${name} open`);
    });
  }
});
