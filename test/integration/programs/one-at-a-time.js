// A `handleMessage` that takes its time: each message waits for the one before.
import { readFile } from 'node:fs';
import { connect, MqttClient } from 'mqtt';

const client = connect(process.env.MQTT_URL);
const names = ['first', 'second', 'third'];
let underWay = 0;

console.log(client instanceof MqttClient);
client.handleMessage = (packet, done) => {
  const name = packet.payload.toString();
  underWay += 1;
  console.log('begin', packet.topic, name, underWay);
  readFile(import.meta.filename, error => {
    underWay -= 1;
    console.log('end', name, underWay, error);
    done();
    if (name === names.at(-1)) client.end();
  });
};
client.subscribe('jobs', { qos: 1 }, () => {
  for (const name of names) client.publish('jobs', name, { qos: name === 'first' ? 0 : 1 });
});
