/** Bounds of stored queues in a real server, as MQTT.js clients and the log show them. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { until } from '@godwit/testkit';
import { Site } from '../support/site.ts';

const collector = { clean: false, protocolVersion: 4 } as const;

/** Starts a server on which the session `collector` is subscribed to `t`, and away. */
async function start(t: TestContext, settings: string) {
  const site = new Site(t);
  const base = `[[listeners]]\nport = 0\n[storage]\ndataDir = '@/data'\n`;
  await site.serve(base + settings);
  const { server } = site;
  const client = await site.connect('collector', collector);
  await client.subscribeAsync('t', { qos: 1 });
  server.broker.disconnect('collector');
  await client.endAsync(true);
  const reload = async (changed: string): Promise<void> => {
    site.write('godwit.toml', base + changed);
    await server.reread();
  };
  const logWhenFull = (): Promise<string> =>
    until(() => site.log.includes('queue is full')).then(() => site.log);
  return { site, server, reload, logWhenFull };
}

test('100,000 messages bound a stored queue only while the configuration says so', async t => {
  const { server, reload, logWhenFull } = await start(t, '[limits]\nqueueMessagesMax = 100_000');
  const { broker } = server;
  for (let i = 0; i < 100_001; i += 1) broker.publish('t', '', { qos: 1 });
  assert.equal(broker.metrics.messagesDroppedQueueFull, 1);
  assert.match(await logWhenFull(), /collector.*\n.*collector/);
  assert.match(await logWhenFull(), /80 % full/);
  await reload('');
  broker.publish('t', '', { qos: 1 });
  assert.equal(broker.metrics.messagesDroppedQueueFull, 1);
});

test('with reject, a 3.1.1 publisher waits for the subscriber and nothing is lost', async t => {
  const settings = '[limits]\nqueueMessagesMax = 5\n[delivery]\nqueueFullPolicy = "reject"';
  const { site, logWhenFull } = await start(t, settings);
  const sensor = await site.connect('sensor', { protocolVersion: 4 });
  const sent = Array.from({ length: 20 }, (_, i) => `${i}`);
  const acknowledged = Promise.all(sent.map(text => sensor.publishAsync('t', text, { qos: 2 })));
  await logWhenFull();
  const received: string[] = [];
  await site.connect('collector', collector, received);
  await until(() => received.length >= sent.length);
  await acknowledged;
  assert.deepEqual(
    received,
    sent.map(text => `t ${text}`),
  );
});
