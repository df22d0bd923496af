/** The filter of a stream, queue or flow, which the operator narrows to the north and widens again. */
import type { Action } from '../world/feature.ts';
import { everywhere, northOnly, type Plant } from './plant.ts';

export class ChangingFilter {
  text: string;
  readonly action: Action;
  readonly #plant: Plant;
  /** The true time since which the wide filter has certainly been in force; infinite if it is not. */
  #wideSinceMs: number;

  constructor(plant: Plant) {
    const changes = plant.world.switches.has('changes');
    this.#plant = plant;
    this.text = changes ? plant.random.pick([everywhere, northOnly]) : everywhere;
    this.#wideSinceMs = this.text === everywhere ? 0 : Number.POSITIVE_INFINITY;
    this.action = [changes ? 1 : 0, () => this.#step()];
  }

  /** Readings of the south that were sent after this true time match the filter. */
  get southSinceMs(): number {
    return this.#wideSinceMs;
  }

  widen(): void {
    if (this.text !== everywhere) this.#change(everywhere);
  }

  #step(): void {
    const { world, random } = this.#plant;
    if (this.text === everywhere && world.isConfigInForce && world.isLinked) {
      this.#wideSinceMs = Math.min(this.#wideSinceMs, world.clock.wallMs() + 3000);
    }
    if (random.chance(0.015)) this.#change(this.text === everywhere ? northOnly : everywhere);
  }

  #change(text: string): void {
    const { world } = this.#plant;
    world.trace.add(`a filter becomes ${text}`);
    this.text = text;
    this.#wideSinceMs = Number.POSITIVE_INFINITY;
    world.reconfigure();
  }
}
