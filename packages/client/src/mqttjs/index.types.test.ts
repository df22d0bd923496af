/** The types that programs take from MQTT.js: checked by `tsc -b`. */
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import mqtt, {
  type IClientOptions,
  type IClientPublishOptions,
  type IPublishPacket,
  type MqttClient,
  type OnMessageCallback,
  type PacketCallback,
} from './index.ts';

test('what is imported by default has all that has a name', () => {
  equal(mqtt.connect.name, 'connect');
  equal(mqtt.Client, mqtt.MqttClient);
});

/** Never called. */
export class Bridge {
  readonly client: mqtt.MqttClient;
  readonly all: Map<string, mqtt.Client> = new Map();

  constructor(url: string | undefined, caFile: Buffer) {
    const options: IClientOptions = {
      keepalive: 60,
      protocolId: 'MQTT',
      protocolVersion: 4,
      reschedulePings: true,
      ca: [caFile],
      will: { topic: 'state', payload: Buffer.from('offline'), qos: 1, retain: true },
    };
    this.client = mqtt.connect(url, options);
    this.client.on('message', this.onMessage).on('error', (error: Error) => error.message);
    this.client.on('my-event', (count, name) => count + name).emit('my-event', 1, 'a');
    this.client.on('error', error => error.errno + error.reasonCode);
    this.client.on('message', (_, __, packet) => packet.properties.userProperties.site.trim());
    this.client.on('message', (_, __, packet) => packet.payload.readUInt8(0));
    this.client.on('message', (_, __, packet) => this.onMessage('', Buffer.alloc(0), packet));
    this.client.on('message', topic => topic.split('/').map(level => level.trim()));
    this.client.on('packetreceive', packet => packet.topic.trim());
    this.client.once('connect', (packet: { own: number }) => packet.own);
    this.client.on('close', error => error?.message);
    // @ts-expect-error a topic is a string
    this.client.on('message', topic => topic.toFixed());
    this.client.on('message', (_, payload) => payload.readUInt8(0));
    this.client.on('error', error => error.code === 'ECONNRESET');
    this.client.on('packetsend', packet => packet.cmd === 'publish' && packet.topic);
    this.client.subscribe({ a: { qos: 1 } }, (error, granted) => [error?.message, granted?.length]);
  }

  onMessage(topic: string, payload: Buffer, packet: IPublishPacket): unknown {
    return [topic, payload.readUInt8(0), packet.properties?.userProperties?.name];
  }

  readonly show: OnMessageCallback = (topic, payload, { retain }) =>
    [topic, payload.toString('hex'), retain].join();

  readonly done: PacketCallback = error => error && this.client.end();

  send(client: MqttClient, value: object, options?: IClientPublishOptions): Promise<void> {
    return new Promise((resolve, reject) => {
      const done = (error?: Error): void => (error ? reject(error) : resolve());
      client.publish('a', JSON.stringify(value), options ?? { qos: 1, retain: false }, done);
    });
  }
}
