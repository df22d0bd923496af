/** Uses the types of MQTT.js as programs do. `mqttjs-types.test.ts` compiles it for both libraries. */
import { Agent, type RequestOptions } from 'node:https';
import { createConnection } from 'node:net';
import { Readable } from 'node:stream';
import mqtt, {
  type BaseMqttProtocol,
  type Callback,
  type DoneCallback,
  type ErrorWithReasonCode,
  type IClientOptions,
  type IClientPublishOptions,
  type IClientSubscribeOptions,
  type IConnackPacket,
  type IDisconnectPacket,
  type IPublishPacket,
  type IStore,
  type IStream,
  type ISubscriptionGrant,
  type ISubscriptionMap,
  MQTTJS_VERSION,
  MqttClient,
  type MqttClientEventCallbacks,
  type MqttProtocol,
  type OnErrorCallback,
  type Packet,
  type PacketCallback,
  type StreamBuilder,
  type Timer,
  type TimerVariant,
  UniqueMessageIdProvider,
} from 'mqtt';
import type * as packets from 'mqtt-packet';
import type { ClientOptions } from 'ws';

function options(
  protocol: BaseMqttProtocol,
  timer: Timer | TimerVariant,
  request: ClientOptions | RequestOptions,
): IClientOptions[] {
  const pem = Buffer.from('');
  const protocols: MqttProtocol[] = [protocol, 'wxs', 'mqtts+unix'];
  return [
    { protocol: protocols[0], timerVariant: timer, log: console.log },
    { log: (...parts) => parts.map(part => part.length) },
    { key: [pem], cert: [pem], ca: [pem], ALPNProtocols: pem },
    { key: [{ pem, passphrase: 'secret' }], ALPNProtocols: [pem] },
    { keyPath: 'key.pem', certPath: 'cert.pem', caPaths: ['ca.pem'] },
    { binary: true, objectMode: false, my: {}, authPacket: { reasonCode: 0x18 } },
    { wsOptions: { agent: new Agent(), origin: 'https://app', perMessageDeflate: false } },
    { wsOptions: { handshakeTimeout: 1, headers: { 'x-count': 1, cookie: ['a', 'b'] } } },
    { wsOptions: request },
    { messageIdProvider: new mqtt.DefaultMessageIdProvider() },
    { customHandleAcks: (_topic, payload, packet, done) => done(payload[0] + packet.qos) },
  ];
}

function calls(client: MqttClient, retainHandling: number, disconnect: IDisconnectPacket): void {
  const subscription: IClientSubscribeOptions = { qos: 1, rh: retainHandling };
  const map: ISubscriptionMap = {};
  map.a = subscription;
  client.subscribe(map, (_error, granted) => {
    const grant: ISubscriptionGrant = granted![0];
    grant.qos = 128;
  });
  const publishing: IClientPublishOptions = { properties: { userProperties: {} } };
  publishing.properties!.userProperties!.name = 'value';
  const done: PacketCallback = (_error, packet?: Packet) => packet?.cmd;
  client.publish('a', 'b', publishing, done).unsubscribe('a', done);
  client.unsubscribe('a', { properties: { userProperties: {} } }, (_error, packet) => packet?.cmd);
  client.end(false, disconnect).end({ cmd: 'disconnect', properties: { serverReference: 'b' } });
  client.options = { ...client.options, password: 'new' };
  client.sendPing();
}

function listeners(client: MqttClient, event: keyof MqttClientEventCallbacks): void {
  const onError: OnErrorCallback = (error: Error | ErrorWithReasonCode) => error.message;
  client.on('error', onError).on(event, () => {});
  client.listenerCount('error', onError);
  client.on('message', (_topic, _payload, packet) => {
    packet.topic = `copy/${packet.topic}`;
    const values: string | string[] | undefined = packet.properties?.userProperties?.name;
    return [values, packet.properties?.correlationData?.toString('hex'), packet.length];
  });
  client.on('connect', (packet: packets.IConnackPacket) => packet);
  client.on('message', (_topic, _payload, packet: packets.IPublishPacket) => packet);
  client.on('packetsend', (packet: packets.Packet) => packet);
  client.on('packetsend', packet => packet.cmd === 'connect' && [packet.will, packet.password]);
  client.handleMessage = (packet: packets.IPublishPacket, done: Callback) => packet && done();
  client.handleAuth = (packet, done) => {
    packet.properties?.authenticationData?.toString('base64');
    done(undefined, { cmd: 'auth', reasonCode: 0x18, properties: { reasonString: 'more' } });
  };
}

function samples(): [IPublishPacket, IConnackPacket] {
  return [
    { cmd: 'publish', topic: 'a', payload: 'text', qos: 0, retain: false, dup: false },
    { cmd: 'connack', sessionPresent: false, reasonCode: 0, returnCode: 0 },
  ];
}

function stored(packet: Packet): void {
  const store: IStore = {
    put(_packet: Packet, done: DoneCallback) {
      done();
      return store;
    },
    del(_packet: Pick<Packet, 'messageId'>, done: PacketCallback) {
      done();
      return store;
    },
    get: () => store,
    createStream: () => Readable.from([]) as never,
    close: (done: DoneCallback) => done(),
  };
  new mqtt.Store({ clean: false }).put(packet, () => {});
  store.put(packet, () => {});
}

const build: StreamBuilder = (): IStream => {
  const { hostname, port } = new URL(process.env.MQTT_URL!);
  return createConnection(Number(port), hostname);
};
const outgoingStore = new mqtt.Store();
const client = new MqttClient(build, {
  outgoingStore,
  messageIdProvider: new UniqueMessageIdProvider(),
});
console.log(MQTTJS_VERSION === MqttClient.VERSION, client.outgoingStore === outgoingStore);
console.log([options, calls, listeners, samples, stored].map(({ name }) => name).join());
client.on('connect', () => client.sendPing());
client.on('packetreceive', ({ cmd }) => {
  console.log(cmd);
  if (cmd === 'pingresp') client.end();
});
