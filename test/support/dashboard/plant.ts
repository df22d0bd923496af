/**
 * Simulates a factory to fill the dashboard: measuring machines, gateways, workers in a shared
 * subscription, an offline client and a slow one.
 */
import type { Client } from '@godwit/client';
import { connect } from '@godwit/client/node';
import { systemClock, type Timer } from '@godwit/runtime';
import { Fixture } from '@godwit/testkit/fixture';

const halls = ['north', 'south', 'east'];
const machines = ['press', 'mill', 'lathe', 'oven', 'robot', 'pump'];
const measures = { temperature: 60, vibration: 2, power: 1_400 } as const;

/** The plant's users and their groups. */
export const staff: Readonly<Record<string, readonly string[]>> = {
  'hall-north': ['machines'],
  'hall-south': ['machines'],
  'hall-east': ['machines'],
  history: ['office'],
  analysis: ['office'],
  reports: ['office'],
};
/** The password of every user in `staff`. */
export const staffPassword = 'spring tide';

export class Plant extends Fixture {
  readonly #clients: Client[] = [];
  /** Machines by location, such as `north/press-3`. */
  readonly #machines = new Map<string, Client>();
  readonly #url: string;
  #timer: Timer | undefined;
  #round = 0;

  private constructor(url: string) {
    super();
    this.#url = url;
  }

  /** @param perKind machines of each kind in each hall */
  static start(url: string, perKind: number): Promise<Plant> {
    return new Plant(url).setUp(async plant => {
      plant.defer(() => plant.#leave());
      for (const hall of halls) {
        for (const kind of machines) {
          for (let number = 1; number <= perKind; number += 1) {
            const place = `${hall}/${kind}-${number}`;
            const machine = await plant.#join(`${hall}-${kind}-${number}`, `hall-${hall}`);
            plant.#machines.set(place, machine);
          }
        }
      }
      await plant.#staff();
    });
  }

  /** Publishes every machine's readings periodically. */
  run(everyMs: number): void {
    const next = (): void => {
      void this.measure();
      this.#timer = systemClock.after(everyMs, next);
    };
    next();
  }

  /** Publishes every machine's readings once. */
  async measure(): Promise<void> {
    this.#round += 1;
    const sent = Array.from(this.#machines).flatMap(([place, client], at) => {
      return Object.entries(measures).map(([name, usual], number) => {
        const value = usual * (1 + 0.2 * Math.sin((this.#round + at) / (7 + number)));
        const payload = JSON.stringify({ value: Number(value.toFixed(2)), unit: unitOf(name) });
        const isKept = { qos: number === 0 ? 1 : 0, retain: true } as const;
        return client.publish(`plant/${place}/${name}`, payload, isKept).catch(() => {});
      });
    });
    await Promise.all(sent);
  }

  async #leave(): Promise<void> {
    this.#timer?.cancel();
    await Promise.all(this.#clients.map(client => client.close()));
  }

  async #join(clientId: string, username: string, expiryMs = 0): Promise<Client> {
    const client = await connect(this.#url, {
      clientId,
      credentials: { username, password: staffPassword },
      session: { expiryMs },
      reconnect: false,
    });
    this.#clients.push(client);
    return client;
  }

  async #staff(): Promise<void> {
    const historian = await this.#join('historian', 'history', 3_600_000);
    void (await historian.subscribe('plant/#', { qos: 1 })).each(async () => {});
    for (const number of [1, 2, 3, 4]) {
      const worker = await this.#join(`analysis-${number}`, 'analysis');
      const shared = { share: 'analysis', qos: 1 } as const;
      void (await worker.subscribe('plant/+/+/vibration', shared)).each(async () => {});
    }
    const night = await this.#join('night-report', 'reports', 86_400_000);
    await night.subscribe('plant/north/+/temperature', { qos: 1 });
    await night.close();
  }
}

function unitOf(name: string): string {
  return { temperature: '°C', vibration: 'mm/s', power: 'W' }[name] ?? '';
}
