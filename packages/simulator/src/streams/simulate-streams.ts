/**
 * Simulates a stream and a work queue on one home or several, through kills, power cuts, netsplits
 * and moving shares. Every acknowledged job must end done or dead, and every reader must see each
 * offset.
 */
import { homeOf, setHomes } from '@godwit/broker';
import { SimulatedDisk } from '@godwit/storage-local/simulated-disk';
import { SeededRandom, VirtualClock } from '@godwit/testkit';
import { memoryPair } from '@godwit/transport';
import type { SimulateOptions, Verdict } from '../simulate.ts';
import { Backbone } from '../world/backbone.ts';
import { EdgeStream } from '../world/edge-stream.ts';
import { type Fault, Life } from '../world/life.ts';
import { Trace } from '../world/trace.ts';
import { definitions, numberOf, StreamModel } from './stream-model.ts';

/** A small accept log, so that messages soon move to the backlogs. */
const engineLimits = { segmentBytes: 16_384, entryBytesMax: 4096, acceptBytesMax: 256 * 1024 };
/** Upper bound on the time without faults in which all promises must be fulfilled. */
const calmSecondsMax = 300;

interface Home {
  readonly name: string;
  readonly disk: SimulatedDisk;
  life: Life | null;
}

export async function simulateStreams(options: SimulateOptions): Promise<Verdict> {
  const trace = new Trace(options.print ?? null);
  const world = new StreamWorld(options.seed, options.homes ?? 1, trace, options.fault ?? {});
  const { faults } = world.model;
  let steps = 0;
  for (; steps < options.steps && faults.length === 0; steps += 1) await world.step();
  if (faults.length === 0) await world.finish();
  world.end();
  return { faults, hash: trace.hash, steps };
}

class StreamWorld {
  readonly model: StreamModel;
  readonly #clock = new VirtualClock();
  readonly #random: SeededRandom;
  readonly #trace: Trace;
  readonly #fault: Fault;
  readonly #backbone: Backbone;
  readonly #homes: Home[] = [];
  readonly #isMesh: boolean;

  constructor(seed: number, homes: number, trace: Trace, fault: Fault) {
    const names = Array.from({ length: homes }, (_, i) => `${i}`);
    this.#random = new SeededRandom(seed);
    this.#trace = trace;
    this.#fault = fault;
    this.#isMesh = homes > 1;
    this.#backbone = new Backbone(names, this.#clock, this.#random, trace);
    this.model = new StreamModel(this.#clock, this.#random, line => trace.add(line));
    for (const name of names) this.#addHome(name);
  }

  async step(): Promise<void> {
    const random = this.#random;
    const home = random.pick(this.#homes);
    this.#recover(0.3);
    for (let count = random.int(0, 4); count > 0; count -= 1) this.model.publish();
    if (random.chance(0.1)) random.pick(this.model.clients).cut();
    if (random.chance(0.02)) this.#kill(home, random.chance(0.5));
    if (random.chance(0.02)) home.disk.crashingCall = home.disk.calls + random.int(1, 30);
    if (this.#isMesh) await this.#disturbMesh(home);
    await this.#clock.advance(random.pick([1, 20, 200, 1000]));
  }

  /** Ends all faults, and waits until the promises are fulfilled. */
  async finish(): Promise<void> {
    const { model } = this;
    model.isCalm = true;
    this.#backbone.heal();
    for (const { disk } of this.#homes) disk.crashingCall = Number.POSITIVE_INFINITY;
    let open = ['home 0 does not start'];
    for (let second = 0; second < calmSecondsMax && open.length > 0; second += 1) {
      this.#recover(1);
      await this.#clock.advance(1000);
      if (this.#homes[0].life?.isReady) open = await this.#openPromises(this.#homes[0].life);
    }
    if (model.acknowledged === 0) open.push('nothing was acknowledged');
    model.faults.push(...open.slice(0, 10));
  }

  end(): void {
    for (const { life } of this.#homes) life?.end();
  }

  async #openPromises({ broker }: Life): Promise<string[]> {
    const { streams, queues } = broker!;
    const [{ waitingMessages }] = queues.list();
    if (waitingMessages > 0) return [`${waitingMessages} jobs still wait`];
    const letters = queues.deadLetters('jobs', { limit: Number.POSITIVE_INFINITY });
    const [{ items }] = await Promise.all([letters, this.#clock.advance(30_000)]);
    return this.model.open(streams.list()[0].lastOffset, new Set(items.map(numberOf)));
  }

  async #disturbMesh({ name }: Home): Promise<void> {
    const [random, backbone] = [this.#random, this.#backbone];
    if (random.chance(0.1)) backbone.heal();
    if (random.chance(0.02)) backbone.disturbLink();
    if (random.chance(0.015)) backbone.split([name]);
    if (random.chance(0.005)) {
      this.#addHome(`${this.#homes.length}`);
      await setHomes(
        backbone.store,
        this.#homes.map(home => home.name),
      );
    }
  }

  /** Starts each dead home, and connects each absent client, with the given chance. */
  #recover(chance: number): void {
    for (const home of this.#homes) {
      if (home.life === null && this.#random.chance(chance)) this.#boot(home);
    }
    for (const client of this.model.clients) {
      const { life } = this.#homes[Number(homeOf(this.#backbone.map, client.role.clientId))];
      if (client.hasStream || !life?.isReady || !this.#random.chance(chance)) continue;
      const [near, far] = memoryPair(this.#clock.defer);
      life.accept(new EdgeStream(far, null, this.#clock.wallMs));
      client.connect(near);
    }
  }

  #addHome(name: string): void {
    const disk = new SimulatedDisk({ random: this.#random, clock: this.#clock });
    const home: Home = { name, disk, life: null };
    disk.latencyMaxMs = this.#random.pick([0, 2, 10]);
    disk.onCrash = () => this.#kill(home, true);
    this.#homes.push(home);
    this.#backbone.network.listen(name, stream => {
      if (home.life?.isReady) home.life.acceptPeer(stream);
      else stream.destroy();
    });
  }

  #boot(home: Home): void {
    const { name, disk } = home;
    this.#trace.add(`${name} boots`);
    home.life = new Life({
      clock: this.#clock,
      calendar: { errorMs: 0 },
      random: new SeededRandom(this.#random.uint32()),
      disk,
      broker: definitions,
      engineLimits,
      fault: this.#fault,
      mesh: clock => (this.#isMesh ? this.#backbone.optionsOf(name, clock) : undefined),
      onReady: () => this.#trace.add(`${name} is ready`),
      onFailure: () => this.model.faults.push(`the storage of home ${name} failed`),
      onRefused: error => {
        // A home that cannot reach the share map does not start.
        if ((error as { code?: unknown }).code !== 'io')
          this.model.faults.push(`${name}: ${error}`);
        this.#kill(home, false);
      },
    });
  }

  #kill(home: Home, isPowerCut: boolean): void {
    this.#trace.add(`${home.name}: ${isPowerCut ? 'power cut' : 'killed'}`);
    if (isPowerCut) home.disk.powerCut();
    else home.disk.crash();
    home.life?.end();
    home.life = null;
  }
}
