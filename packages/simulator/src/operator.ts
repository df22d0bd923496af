/**
 * Restarts the broker in order and sets the machine's calendar, between the steps of the script. It
 * has its own random numbers, so it does not use up those of the script.
 */
import { SeededRandom } from '@godwit/testkit';
import type { Machine } from './world/machine.ts';
import type { World } from './world/world.ts';

const jumpsMs = [2000, 60_000, 86_400_000];
/** Time in which the broker notices a jump of the calendar and stores it. */
const noticeMs = 3000;
/** Upper bound on an orderly stop: the grace for the clients, then the grace for the disk. */
const stopMsMax = 12_000;
const pollMs = 100;

export class Operator {
  readonly #world: World;
  readonly #random: SeededRandom;

  constructor(world: World) {
    this.#world = world;
    this.#random = new SeededRandom(~world.random.seed >>> 0);
  }

  async step(): Promise<void> {
    if (this.#random.chance(0.01)) await this.#setCalendar();
    if (!this.#random.chance(0.007)) return;
    const machine = this.#world.someMachine(this.#random);
    for (let left = this.#random.int(1, 3); left > 0 && machine.isReady; left -= 1) {
      await this.#restart(machine);
    }
  }

  async #setCalendar(): Promise<void> {
    const { calendar, trace, machines } = this.#world;
    // After a crash, no broker can tell a jump that it could not store from downtime.
    if (!machines.every(({ isHealthy }) => isHealthy)) return;
    calendar.errorMs += this.#random.pick(jumpsMs) * this.#random.pick([1, -1]);
    trace.add(`calendar is off by ${calendar.errorMs} ms`);
    await this.#world.advance(noticeMs);
  }

  async #restart(machine: Machine): Promise<void> {
    const world = this.#world;
    machine.stop();
    for (let ms = 0; ms < stopMsMax && machine.isRunning; ms += pollMs) {
      await world.clock.advance(pollMs);
    }
    if (machine.isRunning) {
      world.model.ledger.fail('the broker did not stop');
      return;
    }
    if (world.machines.includes(machine)) machine.boot();
    await world.advance(this.#random.pick([0, 1000, 5000]));
  }
}
