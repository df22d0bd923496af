// Properties, identifiers of subscriptions, and an end that has the will published.
import mqtt from 'mqtt';

const url = process.env.MQTT_URL;
const client = mqtt.connect(url, {
  clientId: 'five',
  protocolVersion: 5,
  will: { topic: 'five/gone', payload: Buffer.from('will'), qos: 1 },
  properties: { requestProblemInformation: true, requestResponseInformation: true },
});
client.on('connect', ({ reasonCode, properties }) => {
  console.log('connect', reasonCode, typeof properties);
  client.subscribe('number/+', { qos: 1, properties: { subscriptionIdentifier: 8 } });
  client.subscribe('number/7', { qos: 1, properties: { subscriptionIdentifier: 7 } }, () => {
    client.subscribe('five/plain', { qos: 1 }, () => {
      const userProperties = { one: 'a', two: ['b', 'c'] };
      client.publish('number/7', 'x', { qos: 1, properties: { userProperties } });
      client.publish('five/plain', 'y', { qos: 1 });
    });
  });
});
client.on('message', (topic, _, { properties = {} }) => {
  const { subscriptionIdentifier, userProperties } = properties;
  console.log(topic, JSON.stringify(subscriptionIdentifier), JSON.stringify(userProperties));
  if (topic !== 'five/plain') return;
  const heir = mqtt.connect(url);
  heir.on('message', (gone, message) => {
    console.log(gone, message.toString());
    heir.end();
  });
  heir.subscribe('five/gone', () => {
    client.end({ reasonCode: 4 }, () => console.log('ended'));
  });
});
