/** The operator takes the south away from the plant's consumers, and gives it back. */
import type { AsyncHooks, ClientInfo } from '@godwit/broker';
import { northOnly, type Plant, plantPrefix } from '../plant/plant.ts';
import type { Action, Feature } from '../world/feature.ts';

const isConsumer = ({ clientId }: ClientInfo): boolean =>
  /^(reader|worker|subscriber)/.test(clientId);

export class Rights implements Feature {
  readonly actions: readonly Action[];
  readonly #plant: Plant;
  /** Counts the changes. */
  #version = 0;
  /** Every broker has checked its clients since the last change, and what it had sent has arrived. */
  #isInForce = false;

  constructor(plant: Plant) {
    this.#plant = plant;
    this.actions = [
      [0.02, () => this.#change(plant.denied ? null : plant.random.pick(['subscribe', 'receive']))],
    ];
    plant.checks.push((clientId, { number, isSouth }) => {
      // A program may have received the message long before it reads it. A stored session may have
      // queued it under a wider filter, which it then gave up without being refused.
      const mayLag =
        clientId.endsWith('-program') ||
        (/(stored|0)$/.test(clientId) &&
          plant.denied === 'subscribe' &&
          plant.world.switches.has('changes'));
      if (isSouth && plant.denied !== null && this.#isInForce && !mayLag) {
        plant.world.fail(
          `forbidden and delivered: ${clientId} got reading ${number}, but may not ${plant.denied}`,
        );
      }
    });
  }

  hooks(others: AsyncHooks): AsyncHooks {
    const plant = this.#plant;
    return {
      ...others,
      authorizeSubscribe: (client, request) => {
        if (!isConsumer(client)) return others.authorizeSubscribe?.(client, request) ?? true;
        return (
          plant.denied !== 'subscribe' ||
          request.filter === northOnly ||
          !request.filter.includes(plantPrefix)
        );
      },
      authorizeReceive: client => {
        if (!isConsumer(client)) return others.authorizeReceive?.(client) ?? null;
        return plant.denied === 'receive' ? topic => !topic.includes('/south/') : null;
      },
    };
  }

  calm(): void {
    if (this.#plant.denied !== null) this.#change(null);
  }

  #change(denied: Plant['denied']): void {
    const plant = this.#plant;
    const { world, deniedUntilMs } = plant;
    const right = denied ?? plant.denied!;
    world.trace.add(`denied: ${denied}`);
    plant.denied = denied;
    deniedUntilMs[right] = Number.POSITIVE_INFINITY;
    this.#isInForce = false;
    this.#version += 1;
    const version = this.#version;
    const checked = world.machines.map(async ({ life }) => life?.server.broker.reauthorize());
    const done = (): void => {
      if (version === this.#version) this.#isInForce = true;
      if (plant.denied !== right) deniedUntilMs[right] = world.clock.wallMs();
    };
    void Promise.all(checked).then(() => world.clock.after(1, done));
  }
}
