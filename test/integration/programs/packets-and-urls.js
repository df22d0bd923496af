// Packet events, the server's packets in callbacks, options in the URL, and a forced end.
import { once } from 'node:events';
import mqtt from 'mqtt';

const url = process.env.MQTT_URL;
console.log(JSON.stringify(mqtt.ReasonCodes));
for (const [user, options] of [
  ['ada@', {}],
  ['ada:p%40ss@', { username: 'bob' }],
  ['', { auth: 'ada:pw', clientId: 'other' }],
]) {
  const idle = mqtt.connect(`${url.replace('//', `//${user}`)}?clientId=lamp`, {
    ...options,
    manualConnect: true,
  });
  const { username, password, clientId, port } = idle.options;
  console.log(username, password, clientId, typeof port);
}

const watcher = await mqtt.connectAsync(url);
await watcher.subscribeAsync('will');
const client = mqtt.connect(url, {
  protocolVersion: 5,
  manualConnect: true,
  subscribeBatchSize: 3,
  will: { topic: 'will', payload: 'gone' },
});
client.on('packetsend', ({ cmd, topic, subscriptions }) =>
  console.log('>', cmd, topic, subscriptions?.length),
);
client.on('packetreceive', ({ cmd, topic, granted }) =>
  console.log('<', cmd, topic ?? '', granted),
);
client.on('message', (topic, payload) => console.log(topic, String(payload)));
await once(client.connect(), 'connect');
console.log('keepalive', client.keepalive);
await new Promise(resolve =>
  client.subscribe(['home/#', 'home/lamp', '+/lamp', 'other'], (error, granted, suback) => {
    console.log(error, JSON.stringify(granted), suback.cmd, suback.granted);
    resolve();
  }),
);
await client.publishAsync('home/lamp', 'on', { qos: 2, cbStorePut: () => console.log('stored') });
console.log((await client.unsubscribeAsync(['home/#', 'other'])).cmd);
client.end(true);
console.log(String((await once(watcher, 'message'))[1]));
watcher.on('outgoingEmpty', () => console.log('outgoingEmpty'));
watcher.publish('a', '1', { qos: 1 }).publish('a', '2', { qos: 1 }).end();
