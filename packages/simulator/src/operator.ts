/**
 * Restarts the broker in order, moves its data and sets the calendar, between the steps of the script.
 * It has its own random numbers, so it does not use up those of the script.
 */
import { SeededRandom } from '@godwit/testkit';
import { exportAndImport } from './world/export-and-import.ts';
import type { Machine } from './world/machine.ts';
import type { World } from './world/world.ts';

const jumpsMs = [2000, 60_000, 86_400_000, 365 * 86_400_000];
/** Time in which the broker notices a jump of the calendar and stores it. */
const noticeMs = 3000;
/** Upper bound on an orderly stop: a grace each for the clients, the streams and the disk. */
const stopMsMax = 17_000;
const pollMs = 100;

export class Operator {
  readonly #world: World;
  readonly #random: SeededRandom;

  constructor(world: World) {
    this.#world = world;
    this.#random = new SeededRandom(~world.random.seed >>> 0);
  }

  async step(): Promise<void> {
    const { switches } = this.#world;
    if (this.#random.chance(0.01) && switches.has('calendar')) await this.#setCalendar();
    if (!this.#random.chance(switches.has('exports') ? 0.015 : 0.007) || !switches.has('restarts'))
      return;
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

  /** Exports the data of a stopped machine, and imports it to a new disk. Nobody may notice. */
  async #moveData(machine: Machine): Promise<void> {
    const world = this.#world;
    if (!machine.hasRoom) return;
    machine.trace('export and import');
    const disk = world.newDisk();
    await world.run(exportAndImport(machine.disk, disk, world.clock, this.#random));
    machine.useDisk(disk);
    world.model.ledger.imports += 1;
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
    if (world.switches.has('exports') && world.backbone === null) await this.#moveData(machine);
    if (world.machines.includes(machine)) machine.boot();
    await world.advance(this.#random.pick([0, 1000, 5000]));
  }
}
