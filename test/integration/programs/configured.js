// Options as they come out of a configuration: parts beside the URL, and much that is not set.
import mqtt from 'mqtt';

const { hostname, port } = new URL(process.env.MQTT_URL);
const config = { name: 'configured', user: null, password: undefined, ca: null, debug: true };

const client = mqtt.connect('mqtt://somewhere.invalid', {
  host: hostname,
  port,
  username: config.user,
  password: config.password,
  ca: config.ca,
  will: null,
  debug: config.debug,
  encoding: 'utf8',
  protocolId: 'MQTT',
  rejectUnauthorized: false,
  properties: { sessionExpiryInterval: 60, userProperties: { of: 'version 5 only' } },
});
client.on('error', error => console.log('error', error.message));
client.on('connect', () => {
  console.log('connect', client.options.host, client.options.keepalive, client.options.clean);
  for (const payload of [21.5, { celsius: 21.5 }]) {
    try {
      client.publish(config.name, payload);
    } catch (error) {
      console.log(error.name);
    }
  }
  client.subscribe(config.name, null, error => {
    console.log('subscribe', error);
    client.publish(config.name, null, { qos: 1, properties: { contentType: 'none' } }, failure => {
      console.log('publish', failure ?? 'ok');
    });
  });
});
client.on('message', (topic, message) => {
  console.log('message', topic, message.length);
  client.end();
});

try {
  mqtt.connect(process.env.MQTT_URL, { clean: false });
} catch (error) {
  console.log(error.message.slice(0, 33));
}
