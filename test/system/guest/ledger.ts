/** Publishes with MQTT.js, and checks that an offline session gets every acknowledged message. */
import { deepEqual, match, ok } from 'node:assert/strict';
import { sleep, systemClock } from '@godwit/runtime';
import { eventually, until } from '@godwit/testkit';
import { connect, type MqttClient } from 'mqtt';
import { patienceMs } from './trial.ts';

export class Ledger {
  readonly #host: string;
  readonly #acknowledged: string[] = [];

  constructor(host: string) {
    this.#host = host;
  }

  /** Creates the offline session. */
  async open(): Promise<this> {
    const reader = await this.#connect('reader');
    await reader.subscribeAsync('ledger/#', { qos: 1 });
    await reader.endAsync();
    return this;
  }

  /** Three devices each publish every five seconds, from before `action` until after it. */
  async during(action: () => Promise<unknown>): Promise<void> {
    const devices = await Promise.all(['a', 'b', 'c'].map(name => this.#connect(name)));
    let isDone = false;
    for (const device of devices) {
      void (async () => {
        while (!isDone) await this.#publish(device, 10).then(() => sleep(systemClock, 5000));
        await this.#publish(device, 10);
        device.end();
      })();
    }
    await action();
    isDone = true;
    await until(() => devices.every(device => device.disconnecting), patienceMs);
  }

  /** Publishes large retained messages until the broker refuses one for lack of memory. */
  async fillMemory(): Promise<void> {
    const camera = await this.#connect('camera');
    await this.#flood(camera, { retain: true });
    await camera.endAsync();
  }

  /** Publishes large messages until `full` resolves. The message that fills a disk may get no answer. */
  async fillDisk(full: Promise<void>): Promise<void> {
    const camera = await this.#connect('camera');
    await Promise.race([full, this.#flood(camera, { retain: false }).then(() => full)]);
    await camera.endAsync(true);
  }

  /** Reads the offline session, and empties the ledger. */
  async check(): Promise<object> {
    const missing = new Set(this.#acknowledged.splice(0));
    const delivered = missing.size;
    ok(delivered > 0);
    const reader = await this.#connect('reader', topic => missing.delete(topic));
    await eventually(() => deepEqual([...missing], []), patienceMs / 4);
    await reader.endAsync();
    return { delivered };
  }

  async #flood(client: MqttClient, { retain }: { retain: boolean }): Promise<void> {
    try {
      for (;;) await this.#publish(client, 256 * 1024, retain);
    } catch (error) {
      match(String(error), /Quota exceeded/);
    }
  }

  async #publish(client: MqttClient, bytes: number, retain = false): Promise<void> {
    const topic = `ledger/${crypto.randomUUID()}`;
    await client.publishAsync(topic, Buffer.alloc(bytes, topic), { qos: 1, retain });
    this.#acknowledged.push(topic);
  }

  async #connect(
    clientId: string,
    onMessage = (_topic: string): unknown => 0,
  ): Promise<MqttClient> {
    const client = connect(`mqtt://ada:secret@${this.#host}`, {
      clientId,
      protocolVersion: 5,
      clean: false,
      // The guest's clock is slower than the host's.
      connectTimeout: 120_000,
      keepalive: 120,
      reconnectOnConnackError: true,
      properties: { sessionExpiryInterval: 86_400 },
    });
    client.on('message', onMessage).on('error', () => {});
    await until(() => client.connected, patienceMs);
    return client;
  }
}
