/** Bounds of stored queues in a real server, as MQTT.js clients and the log show them. */
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { readConfig, Server } from '@godwit/server';
import mqtt from 'mqtt';

const collector = { clientId: 'collector', clean: false, reconnectPeriod: 0 };

/** Starts a server on which the session `collector` is subscribed to `t`, and away. */
async function start(t: TestContext, settings: string) {
  const folder = await mkdtemp(join(tmpdir(), 'godwit-queues-'));
  const file = join(folder, 'godwit.toml');
  const base = `[[listeners]]\nport = 0\n[storage]\ndataDir = '${folder}/data'\n`;
  await writeFile(file, base + settings);
  const isFull = Promise.withResolvers<string>();
  let log = '';
  const write = (line: string): void => {
    log += line;
    if (line.includes('queue is full')) isFull.resolve(log);
  };
  const server = await Server.start(await readConfig({ file }), { write });
  t.after(async () => {
    await server.close();
    await rm(folder, { recursive: true });
  });
  await server.log.open();
  const client = await mqtt.connectAsync(server.urls[0], collector);
  await client.subscribeAsync('t', { qos: 1 });
  server.broker.disconnect('collector');
  await client.endAsync(true);
  const reload = async (changed: string): Promise<void> => {
    await writeFile(file, base + changed);
    await server.reread();
  };
  return { server, reload, logWhenFull: isFull.promise };
}

test('100,000 messages bound a stored queue only while the configuration says so', async t => {
  const { server, reload, logWhenFull } = await start(t, '[limits]\nqueueMessagesMax = 100_000');
  const { broker } = server;
  for (let i = 0; i < 100_001; i += 1) broker.publish('t', '', { qos: 1 });
  assert.equal(broker.metrics.messagesDroppedQueueFull, 1);
  assert.match(await logWhenFull, /collector.*\n.*collector/);
  assert.match(await logWhenFull, /80 % full/);
  await reload('');
  broker.publish('t', '', { qos: 1 });
  assert.equal(broker.metrics.messagesDroppedQueueFull, 1);
});

test('with reject, a 3.1.1 publisher waits for the subscriber and nothing is lost', async t => {
  const settings = '[limits]\nqueueMessagesMax = 5\n[delivery]\nqueueFullPolicy = "reject"';
  const { server, logWhenFull } = await start(t, settings);
  const sensor = await mqtt.connectAsync(server.urls[0], { reconnectPeriod: 0 });
  t.after(() => sensor.endAsync(true));
  const sent = Array.from({ length: 20 }, (_, i) => `${i}`);
  const acknowledged = Promise.all(sent.map(text => sensor.publishAsync('t', text, { qos: 2 })));
  await logWhenFull;
  const back = mqtt.connect(server.urls[0], collector);
  t.after(() => back.endAsync(true));
  const received: string[] = [];
  await new Promise<void>(resolve => {
    back.on('message', (_, payload) => {
      if (received.push(`${payload}`) === sent.length) resolve();
    });
  });
  await acknowledged;
  assert.deepEqual(received, sent);
});
