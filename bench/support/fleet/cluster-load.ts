/** An ordinary fleet of MQTT.js clients, spread over several hosts: devices, visitors and backends. */
import { connect } from 'node:net';
import { MqttClient } from 'mqtt';
import type { Habit } from './habits.ts';

const deviceCount = 500;
const backendCount = 12;
const visitorCount = 40;
const payload = Buffer.alloc(100, 'x');

export class ClusterLoad {
  /** The readings that were sent, and that no backend has received yet. */
  undelivered = 0;
  readonly #hosts: readonly string[];
  readonly #devices: MqttClient[] = [];

  private constructor(hosts: readonly string[]) {
    this.#hosts = hosts;
  }

  /** @param hasGroups false for a broker without shared subscriptions; the backends then divide the topics */
  static async connect(hosts: readonly string[], hasGroups: boolean): Promise<ClusterLoad> {
    const load = new ClusterLoad(hosts);
    for (let at = 0; at < backendCount; at += 1) {
      const backend = await load.#signIn(`backend-${at}`, at);
      backend.on('message', () => load.undelivered--);
      const filter = hasGroups ? '$share/all/readings/#' : `readings/${at}/+`;
      await backend.subscribeAsync(filter, { qos: 1 });
    }
    for (let at = 0; at < deviceCount; at += 1)
      load.#devices.push(await load.#signIn(`device-${at}`, at));
    return load;
  }

  /** Sends a connected device's message. Resolves at its PUBACK, if it gets one. */
  message(turn: number, habit: Habit): Promise<unknown> {
    const { device, isState } = habit(turn, deviceCount);
    const number = device % deviceCount;
    const client = this.#devices[number];
    if (isState) return client.publishAsync(`states/${number}`, payload, { retain: true });
    return this.#send(client, number);
  }

  /** Lets a device resume its session, subscribe again, send a reading, retain its state and leave. */
  async visit(turn: number): Promise<void> {
    const number = turn % visitorCount;
    const visitor = await this.#signIn(`visitor-${number}`, turn);
    await visitor.subscribeAsync(`commands/${number}`, { qos: 1 });
    await this.#send(visitor, number);
    await visitor.publishAsync(`states/${number}`, payload, { qos: 1, retain: true });
    await visitor.endAsync();
  }

  #send(client: MqttClient, number: number): Promise<unknown> {
    this.undelivered += 1;
    return client.publishAsync(`readings/${number % backendCount}/${number}`, payload, { qos: 1 });
  }

  #signIn(clientId: string, turn: number): Promise<MqttClient> {
    const address = { host: this.#hosts[turn % this.#hosts.length], port: 1883, noDelay: true };
    const options = { clientId, clean: false, keepalive: 0, reconnectOnConnackError: true };
    const client = new MqttClient(() => connect(address), options).on('error', () => {});
    return new Promise(resolve => client.once('connect', () => resolve(client)));
  }
}
