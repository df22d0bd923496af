/** The traffic of a house: Zigbee2MQTT, Tasmota plugs and Home Assistant, and a crowd of idle clients. */
import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import type { Client } from '@godwit/client';
import { connect } from '@godwit/client/node';
import { Fixture } from '@godwit/testkit/fixture';
import type { Godwit } from '../../support/dashboard/godwit.ts';

export const housePassword = 'spring tide';
export const thermometer = 'zigbee2mqtt/Living room thermometer';
export const houseConfig = '[[streams]]\nname = "house"\nfilter = "zigbee2mqtt/+"\n';

const rooms = ['Living room', 'Kitchen', 'Bedroom', 'Bathroom', 'Cellar', 'Garage'];
const plugs = ['tasmota_washing_machine_A4CF12', 'tasmota_fridge_7B01E3'];
const retained = { qos: 1, retain: true } as const;

/** Has the shape of Zigbee2MQTT's `bridge/devices`, and more than 226 kB. */
export const deviceList: string = JSON.stringify(
  Array.from({ length: 120 }, (_, at) => ({
    ieee_address: `0x00158d0007${(0x100000 + at).toString(16)}`,
    friendly_name: `${rooms[at % rooms.length]} sensor ${at}`,
    type: 'EndDevice',
    definition: {
      model: 'WSDCGQ11LM',
      vendor: 'Aqara',
      exposes: Array.from({ length: 12 }, (_, number) => ({
        type: 'numeric',
        name: `value_${number}`,
        property: `value_${number}`,
        access: 1,
        description: 'The measured value, which can take up to 24 hours to be reported',
      })),
    },
  })),
);

export class House extends Fixture {
  readonly #url: string;
  readonly #clients = new Map<string, Client>();
  #round = 0;

  private constructor(url: string) {
    super();
    this.#url = url;
  }

  static async start(godwit: Godwit): Promise<House> {
    const names = ['zigbee2mqtt', 'homeassistant', 'tablet', ...plugs];
    await godwit.addUsers(
      Object.fromEntries(names.map(name => [name, ['machines']])),
      housePassword,
    );
    return new House(godwit.mqttUrl).setUp(async house => {
      house.defer(() => Promise.all(Array.from(house.#clients.values(), client => client.close())));
      for (const name of names) house.#clients.set(name, await house.join(name));
      const assistant = house.#clients.get('homeassistant')!;
      for (const filter of ['zigbee2mqtt/#', 'tele/#', 'homeassistant/#']) {
        void (await assistant.subscribe(filter)).each(async () => {});
      }
      await house.#clients.get('tablet')!.subscribe('tele/+/LWT', { qos: 1 });
      await house.#clients.get('tablet')!.close();
      await house.#announce();
    });
  }

  /** Connects a user of the house, under its name. */
  join(username: string): Promise<Client> {
    const credentials = { username, password: housePassword };
    const session = { expiryMs: 3_600_000, cleanStart: false };
    return connect(this.#url, { clientId: username, credentials, session, reconnect: false });
  }

  /** Every device reports once. */
  async report(): Promise<void> {
    this.#round += 1;
    const wave = (at: number): number => Math.round(20 * Math.sin(this.#round / 9 + at)) / 10;
    const ofSensors = rooms.map((room, at) => {
      const values = {
        battery: 100,
        linkquality: 90 + (this.#round % 7),
        temperature: 21 + wave(at),
        voltage: 3005,
      };
      return this.#send('zigbee2mqtt', `zigbee2mqtt/${room} thermometer`, values);
    });
    const ofPlugs = plugs.map((plug, at) => {
      const ENERGY = { Total: 41.2, Power: 80 + 10 * wave(at), Voltage: 231 };
      return this.#send(plug, `tele/${plug}/SENSOR`, { Time: '2026-01-31T12:00:00', ENERGY });
    });
    await Promise.all([...ofSensors, ...ofPlugs]);
  }

  async #announce(): Promise<void> {
    await this.#send('homeassistant', 'homeassistant/status', 'online');
    await this.#send('zigbee2mqtt', 'zigbee2mqtt/bridge/devices', deviceList);
    await this.#send('zigbee2mqtt', 'zigbee2mqtt/bridge/state', { state: 'online' });
    for (const plug of plugs) await this.#send(plug, `tele/${plug}/LWT`, 'Online');
    for (const [at, room] of rooms.entries()) {
      const config = {
        device_class: 'temperature',
        state_topic: `zigbee2mqtt/${room} thermometer`,
      };
      await this.#send(
        'zigbee2mqtt',
        `homeassistant/sensor/0x00158d000${at}/temperature/config`,
        config,
      );
    }
  }

  #send(from: string, topic: string, value: object | string): Promise<unknown> {
    const payload = typeof value === 'string' ? value : JSON.stringify(value);
    return this.#clients.get(from)!.publish(topic, payload, retained);
  }
}

/** Connects `count` anonymous clients that do nothing. */
export async function crowd(url: string, count: number): Promise<Disposable> {
  const sockets: Socket[] = [];
  const join = async (number: number): Promise<void> => {
    const id = Buffer.from(`building-7/floor-${number % 40}/energy-meter-${number}`);
    const socket = connectTcp(Number(new URL(url).port), '127.0.0.1');
    sockets.push(socket);
    socket.write(
      Buffer.from([
        ...[0x10, 12 + id.length], // CONNECT
        ...[0, 4, ...Buffer.from('MQTT'), 4], // MQTT 3.1.1
        0x02, // clean session
        ...[0, 0], // no keep alive
        ...[0, id.length, ...id],
      ]),
    );
    await once(socket, 'data');
  };
  for (let first = 0; first < count; first += 200) {
    await Promise.all(
      Array.from({ length: Math.min(200, count - first) }, (_, at) => join(first + at)),
    );
  }
  return {
    [Symbol.dispose]() {
      for (const socket of sockets) socket.destroy();
    },
  };
}
