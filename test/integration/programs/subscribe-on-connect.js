// Subscribes whenever it is connected, as most programs do, and is thrown out once.
import mqtt from 'mqtt';

const url = process.env.MQTT_URL;
const topic = 'state/door';
const options = { clientId: 'panel', reconnectPeriod: 50 };

const sensor = await mqtt.connectAsync(url);
await sensor.publishAsync(topic, 'open', { retain: true, qos: 1 });
const panel = mqtt.connect(url, options);
let connections = 0;
panel.on('connect', () => {
  connections += 1;
  console.log('connect', connections);
  panel.subscribe(topic, (error, granted) => {
    console.log('subscribe', error, granted.length);
    panel.subscribe(topic, () => {
      // what the subscriptions brought is there before it
      sensor.publish(topic, `last of ${connections}`, { qos: 1 });
    });
  });
});
panel.on('offline', () => console.log('offline', panel.connected, panel.reconnecting));
panel.on('close', () => console.log('close', panel.connected, panel.reconnecting));
panel.on('error', error => console.log('error', error.message));
panel.on('message', (_, message, { retain }) => {
  console.log('message', message.toString(), retain);
  if (message.toString() === 'last of 1') {
    const thief = mqtt.connect(url, { ...options, reconnectPeriod: 0 });
    thief.on('connect', () => thief.end(true));
  }
  if (message.toString() === 'last of 2') {
    panel.end();
    sensor.end();
  }
});
