// Values from configuration files and environment variables, which the types would not allow.
import mqtt from 'mqtt';

const { hostname, port } = new URL(process.env.MQTT_URL);
const report = ({ cmd, clientId, keepalive, will }) => {
  if (cmd === 'connect')
    console.log(typeof clientId, keepalive || 0, will ? Number(will.qos) : 'no will');
};
for (const options of [
  { keepalive: Number(undefined), clientId: 7 },
  { will: false, hostname: '', socksProxy: '', ciphers: '', wsOptions: { origin: 'app' } },
  { will: { topic: 'gone', payload: 'x', qos: '1' } },
  { protocolVersion: 5, properties: { receiveMaximum: 0 } },
]) {
  const client = mqtt.connect({ host: hostname, port, manualConnect: true, ...options });
  client.on('packetsend', report).connect();
  await new Promise(resolve => client.once('connect', resolve));
  await client.endAsync();
}

// Without automatic reconnects, a repeated subscribe reaches the server.
const client = await mqtt.connectAsync(process.env.MQTT_URL, { reconnectPeriod: 0 });
console.log(JSON.stringify(await client.subscribeAsync('a')));
console.log(JSON.stringify(await client.subscribeAsync('a')));
console.log(JSON.stringify(await client.subscribeAsync({ b: null }, { qos: 1 })));
const received = new Promise(resolve => client.once('message', (_, __, { qos }) => resolve(qos)));
await client.publishAsync('b', 'x', { qos: null, retain: null });
console.log(await received);
await client.endAsync();
