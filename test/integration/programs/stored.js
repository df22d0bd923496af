// Messages wait in a store on disk until there is a server, beyond the client's end.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import mqtt from 'mqtt';
import { Manager } from 'mqtt-jsonl-store';

const folder = mkdtempSync(join(tmpdir(), 'stored-'));

async function connectWithStore(url) {
  const manager = new Manager(folder);
  await manager.open();
  const stores = { incomingStore: manager.incoming, outgoingStore: manager.outgoing };
  return mqtt.connect(url, { clientId: 'sensor', clean: false, ...stores });
}

const listener = await mqtt.connectAsync(process.env.MQTT_URL);
const heard = new Promise(resolve => {
  listener.on('message', (topic, payload, { qos }) => {
    console.log(topic, payload.toString(), qos);
    if (topic === 'sensor/4') resolve();
  });
});
await listener.subscribeAsync('sensor/#', { qos: 2 });

const offline = await connectWithStore('mqtt://127.0.0.1:1');
const failed = new Promise(resolve => offline.once('error', resolve));
for (const qos of [1, 2, 1]) offline.publish(`sensor/${qos}`, 'offline', { qos });
console.log((await failed).code);
await offline.endAsync(true);

const online = await connectWithStore(process.env.MQTT_URL);
online.publish('sensor/4', 'online', { qos: 1 });
await heard;
await online.endAsync();
await listener.endAsync();
rmSync(folder, { recursive: true });
