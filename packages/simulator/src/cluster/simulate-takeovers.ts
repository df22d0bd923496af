/**
 * One life of a cluster, from a seed. Homes are replaced at any moment, two nodes race to succeed
 * them, and clients keep visiting the old home, which has not noticed. A log server loses records,
 * and a large message meets a slow link.
 */
import { sleep } from '@godwit/runtime';
import { MemoryLogs } from '@godwit/storage-local/memory-logs';
import { SeededRandom, VirtualClock } from '@godwit/testkit';
import { SimulatedNode, type TakeoverRule } from './simulated-node.ts';
import { Visitor } from './visitor.ts';

const rounds = 4;

/**
 * Returns the broken promises: acknowledged messages that were lost, repeated or reordered, and
 * service that stopped without need.
 * @param without a rule to switch off, to show that it is needed
 */
export async function simulateTakeovers(seed: number, without?: TakeoverRule): Promise<string[]> {
  const clock = new VirtualClock();
  let faults: string[] | undefined;
  void new Life(clock, seed, without)
    .run()
    .catch(error => [String(error.stack)])
    .then(found => {
      faults = found;
    });
  await clock.advanceUntil(() => faults !== undefined, 180_000);
  return faults ?? ['the cluster hangs'];
}

class Life {
  readonly #clock: VirtualClock;
  readonly #random: SeededRandom;
  readonly #without: TakeoverRule | undefined;
  readonly #servers = new MemoryLogs(512 * 1024);
  readonly #hasSlowLink: boolean;
  readonly #faults: string[] = [];
  readonly #reader: Visitor;
  readonly #writers: Visitor[] = [];

  constructor(clock: VirtualClock, seed: number, without: TakeoverRule | undefined) {
    this.#clock = clock;
    this.#random = new SeededRandom(seed);
    this.#without = without;
    this.#hasSlowLink = seed % 16 === 1;
    this.#reader = new Visitor(clock, 'reader');
  }

  async run(): Promise<string[]> {
    const homes = [await this.#race([this.#newNode()])];
    await this.#subscribe(homes[0], 'load');
    for (let round = 0; round < rounds; round += 1)
      homes.push(await this.#replace(homes[round], round));
    if (this.#hasSlowLink) await this.#slowDown(homes[rounds]);
    this.#reader.connect(homes[rounds].broker!);
    await sleep(this.#clock, 2_000);
    const { received } = this.#reader;
    const faults = received
      .filter((text, at) => received.indexOf(text) < at)
      .map(text => `twice: ${text}`);
    for (const { acknowledged } of this.#writers) {
      const places = acknowledged.map(text => received.indexOf(text));
      for (const [at, place] of places.entries()) {
        if (place < 0) faults.push(`lost: ${acknowledged[at]}`);
        else if (place < places[at - 1]) faults.push(`out of order: ${acknowledged[at]}`);
      }
    }
    if (received.length === 0) faults.push('nothing was delivered');
    if (homes.slice(0, -1).some(home => !home.hasEnded)) faults.push('a replaced home still runs');
    return [...faults, ...this.#faults];
  }

  /** A home has to keep its lease, and so read from its clients, while a large message is stored. */
  async #slowDown(home: SimulatedNode): Promise<void> {
    const writer = new Visitor(this.#clock).connect(home.broker!);
    this.#writers.push(writer);
    home.bytesPerMs = this.#random.int(40, 100);
    writer.publish('load', 'firmware', 400_000);
    let hasLapsed = false;
    while (writer.acknowledged.length === 0) {
      await sleep(this.#clock, 100);
      hasLapsed ||= !home.lease!.isCurrent();
    }
    if (hasLapsed) this.#faults.push('stalled: the lease waited behind data');
    home.bytesPerMs = Number.POSITIVE_INFINITY;
  }

  async #replace(old: SimulatedNode, round: number): Promise<SimulatedNode> {
    const random = this.#random;
    const heirs = [this.#newNode(), this.#newNode()];
    const [busy, late] = [0, 1].map(() => new Visitor(this.#clock).connect(old.broker!));
    this.#writers.push(busy, late);
    if (random.chance(0.5)) this.#reader.connect(old.broker!);
    await sleep(this.#clock, random.chance(0.2) ? 6_000 : 50);
    void this.#load(busy, round);
    await heirs[0].follow();
    await sleep(this.#clock, random.int(0, 400));
    if (random.chance(0.3)) this.#servers.damage('one', () => random.chance(0.2));
    const fault = random.pick(['none', 'cut', 'cut', 'suspended']);
    if (fault !== 'none') old.cut(fault === 'suspended');
    if (random.chance(0.3)) this.#clock.after(random.int(0, 60), () => old.reconnect());
    const home = await this.#race(heirs);
    await this.#subscribe(home, `late/${round}`);
    // No lease can protect an open connection from a clock that stands still.
    if (fault === 'suspended') late.connect(old.broker!);
    late.publish(`late/${round}`, `late ${round}`);
    this.#reader.connect(old.broker!);
    await sleep(this.#clock, 100);
    old.reconnect();
    return home;
  }

  async #load(writer: Visitor, round: number): Promise<void> {
    const random = this.#random;
    for (let left = random.int(3, 40); left > 0; left -= 1) {
      writer.publish(
        'load',
        `load ${round}.${left}`,
        random.int(0, random.chance(0.2) ? 9_000 : 300),
      );
      await sleep(this.#clock, random.int(0, 20));
    }
  }

  async #race(nodes: readonly SimulatedNode[]): Promise<SimulatedNode> {
    for (let attempt = 0; attempt < 20; attempt += 1) {
      await Promise.all(
        nodes.map(node => sleep(this.#clock, this.#random.int(0, 20)).then(() => node.takeOver())),
      );
      const winner = nodes.find(({ broker, hasEnded }) => broker !== null && !hasEnded);
      if (winner !== undefined) return winner;
    }
    throw new Error('stalled: no node can take over');
  }

  async #subscribe(home: SimulatedNode, filter: string): Promise<void> {
    const { subscriptions } = this.#reader;
    this.#reader.connect(home.broker!).subscribe(filter);
    while (this.#reader.subscriptions === subscriptions) await sleep(this.#clock, 10);
    await sleep(this.#clock, this.#random.int(0, 100));
    this.#reader.leave();
  }

  #newNode(): SimulatedNode {
    return new SimulatedNode(this.#servers, this.#clock, this.#random, this.#without);
  }
}
