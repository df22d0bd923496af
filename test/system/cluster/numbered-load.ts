/** MQTT.js publishes numbered QoS 1 messages to two durable sessions: one online, one away. */
import { deepEqual } from 'node:assert/strict';
import { systemClock as clock } from '@godwit/runtime';
import { connect, type IClientOptions, type MqttClient } from 'mqtt';
import { until } from './site.ts';

const intervalMs = 10;
const inFlightMax = 50;

/** Publishes with QoS 1. MQTT.js drops its unsent messages if it is cut while it resends others. */
export function publishSurely(
  client: MqttClient,
  topic: string,
  text: string,
  onAcknowledged: () => void,
  retain = false,
): void {
  client.publish(topic, text, { qos: 1, retain }, error => {
    if (!error) onAcknowledged();
    else if (error.message !== 'Connection closed') throw error;
    else clock.defer(() => publishSurely(client, topic, text, onAcknowledged, retain));
  });
}

export class NumberedLoad {
  sent = 0;
  readonly acknowledged: number[] = [];
  readonly #host: string;
  readonly #idOf: (name: string) => string;
  readonly #login: IClientOptions;
  readonly #received = new Set<number>();
  readonly #online: MqttClient;
  readonly #publisher: MqttClient;
  #isRunning = true;

  /** @param idOf returns the client identifier for `publisher`, `online` and `away` */
  constructor(host: string, idOf: (name: string) => string = String, login: IClientOptions = {}) {
    this.#login = login;
    this.#idOf = idOf;
    this.#host = host;
    this.#online = this.#connect('online', this.#received);
    this.#publisher = this.#connect('publisher');
  }

  async start(): Promise<void> {
    const away = this.#connect('away');
    for (const client of [away, this.#online]) await client.subscribeAsync('numbers', { qos: 1 });
    await away.endAsync();
    this.#publish();
    await this.flows();
  }

  /** Waits for more acknowledgements than can be in flight. */
  async flows(): Promise<void> {
    const count = this.acknowledged.length + 2 * inFlightMax;
    await until('messages flow', () => this.acknowledged.length > count);
  }

  /** Stops publishing, and checks that the online session has received everything. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    await until('all are acknowledged', () => this.acknowledged.length === this.sent);
    await until('all have arrived', () => this.#received.size === this.sent);
    await Promise.all([this.#online.endAsync(), this.#publisher.endAsync()]);
  }

  /** Reads the queue of the absent session, and checks that it has no gap. Resolves with its size. */
  async readQueue(): Promise<number> {
    const received = new Set<number>();
    const away = this.#connect('away', received);
    // Only a marker from the same publisher is certain to come last.
    const publisher = this.#connect('publisher');
    publisher.publish('numbers', '-1', { qos: 1 });
    await until('the queue is read', () => received.delete(-1));
    for (const client of [away, publisher]) client.end(true);
    deepEqual(received, new Set(Array(received.size).keys()));
    return received.size;
  }

  #publish(): void {
    if (!this.#isRunning) return;
    clock.after(intervalMs, () => this.#publish());
    const number = this.sent;
    if (number - this.acknowledged.length >= inFlightMax) return;
    this.sent += 1;
    publishSurely(this.#publisher, 'numbers', `${number}`, () => this.acknowledged.push(number));
  }

  #connect(name: string, received?: Set<number>): MqttClient {
    const clientId = this.#idOf(name);
    const session = { clientId, clean: false, properties: { sessionExpiryInterval: 3_600 } };
    return connect(`mqtt://${this.#host}`, {
      ...this.#login,
      ...session,
      protocolVersion: 5,
      resubscribe: false,
    })
      .on('error', () => {})
      .on('message', (_, payload) => received?.add(Number(payload)));
  }
}
