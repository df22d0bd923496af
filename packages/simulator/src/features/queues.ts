/**
 * Every acknowledged job of a work queue ends done or dead, and dead jobs raise an alarm. The
 * workers are raw clients that fail and answer late, and a program on `workQueue`.
 */
import { workQueue } from '@godwit/client';
import { type PublishPacket, ReasonCode } from '@godwit/protocol';
import { sleep } from '@godwit/runtime';
import { ChangingFilter } from '../plant/changing-filter.ts';
import { type Plant, propertyOf } from '../plant/plant.ts';
import type { PlantClient } from '../plant/plant-client.ts';
import { Program } from '../plant/program.ts';
import type { Action, Feature } from '../world/feature.ts';
import type { ConfigChanges } from '../world/home-config.ts';
import { expectAlarm } from './alarms.ts';

const bounds = { inflightMax: 4, ackSeconds: 2, attemptsMax: 3 };
const isBad = (number: number): boolean => number % 10 === 0;

export class Queues implements Feature {
  readonly actions: readonly Action[];
  readonly #plant: Plant;
  readonly #filter: ChangingFilter;
  readonly #program: Program;
  /** The jobs that a worker has answered with success. */
  readonly #done = new Set<number>();
  /** The jobs that a worker has failed on purpose. */
  readonly #refused = new Set<number>();

  constructor(plant: Plant) {
    this.#plant = plant;
    this.#filter = new ChangingFilter(plant);
    for (const i of [0, 1]) this.#addRaw(`worker${i}`, i === 0);
    this.#program = new Program(plant, 'worker-program', async client => {
      const worker = await workQueue(client, 'jobs', async ({ message }) => {
        const packet = {
          payload: message.payload,
          properties: { userProperties: [...message.userProperties] },
        };
        const { number } = plant.received('worker-program', packet);
        await sleep(this.#program.clock, this.#workMs());
        if (this.#fails(number)) throw new Error('the job failed');
        this.#done.add(number);
      });
      await worker.closed;
    });
    this.actions = [this.#filter.action, [0.02, () => this.#program.cut()]];
  }

  settings(): ConfigChanges {
    return { queues: [{ name: 'jobs', filter: this.#filter.text, ...bounds }] };
  }

  calm(): void {
    this.#filter.widen();
  }

  async open(): Promise<string[]> {
    const plant = this.#plant;
    const { world } = plant;
    const { queues } = world.first!.server.broker;
    const [{ waitingMessages, isFailing, counts }] = queues.list();
    // Jobs that always fail look like an outage if no other job follows them.
    const held = isFailing ? (await world.run(queues.jobs('jobs', { limit: 1000 }))).items : [];
    const bad = held.map(({ payload }) => plant.readingOf(payload).number).filter(isBad);
    if (waitingMessages > bad.length) return [`stalled: ${waitingMessages} jobs still wait`];
    const { items } = await world.run(
      queues.deadLetters('jobs', { limit: Number.POSITIVE_INFINITY }),
    );
    const ended = new Set([...this.#done, ...bad]);
    if (counts.deadDropped + counts.dropped > 0) world.fail('a queue with room has deleted jobs');
    for (const { payload, reason, atMs } of items) {
      const { number, lastsUntilMs } = plant.readingOf(payload);
      ended.add(number);
      if (reason.startsWith('refused') && !this.#refused.has(number)) {
        world.fail(`blamed wrongly: job ${number} died as refused, but no worker refused it`);
      }
      if (reason.includes('expired') && lastsUntilMs > world.clock.wallMs()) {
        world.fail(`expired early: job ${number}, on ${new Date(atMs).toISOString()}`);
      }
    }
    return plant
      .missing(ended, 0, this.#filter.southSinceMs, false)
      .map(number => `acknowledged and lost: job ${number} is neither done nor dead`);
  }

  async finish(): Promise<void> {
    const { world } = this.#plant;
    const { queues } = world.first!.server.broker;
    this.end();
    if (queues.list()[0].deadLetters > 0) await expectAlarm(world, /queue "jobs" .*dead/);
    if (queues.list()[0].isFailing) {
      await expectAlarm(world, /jobs of the queue "jobs" have failed/);
      await world.run(queues.purge('jobs'));
    }
    await world.run(queues.clearDeadLetters('jobs'));
  }

  end(): void {
    this.#program.end();
  }

  /** Every tenth job always fails, and others sometimes. */
  #fails(number: number): boolean {
    const fails = isBad(number) || (!this.#plant.isCalm && this.#plant.random.chance(0.1));
    if (fails) this.#refused.add(number);
    return fails;
  }

  #workMs(): number {
    return this.#plant.isCalm ? 0 : this.#plant.random.pick([0, 0, 0, 50, 500, 2500]);
  }

  #addRaw(clientId: string, isLasting: boolean): void {
    const plant = this.#plant;
    const { world } = plant;
    let [connection, unanswered] = [0, 0];
    /** A job of this connection takes longer than its time, and a timeout frees slots. */
    let isLate = false;
    const onMessage = (packet: PublishPacket, client: PlantClient): void => {
      const { number } = plant.received(clientId, packet);
      const attempt = Number(propertyOf(packet, 'attempt'));
      const { connections } = client;
      if (connection !== connections) [connection, unanswered, isLate] = [connections, 0, false];
      unanswered += 1;
      // A job's time also runs while a frozen link holds it.
      const { isWhole = true, healedAtMs = Number.NEGATIVE_INFINITY } = world.backbone ?? {};
      isLate ||= !isWhole || healedAtMs + bounds.ackSeconds * 1000 > world.clock.wallMs();
      if (!(attempt <= bounds.attemptsMax)) world.fail(`job ${number} has attempt ${attempt}`);
      if (unanswered > bounds.inflightMax && !isLasting && !isLate)
        world.fail(`${clientId} has ${unanswered} jobs`);
      const fails = this.#fails(number);
      const workMs = this.#workMs();
      isLate ||= workMs > bounds.ackSeconds * 1000;
      world.clock.after(workMs, () => {
        if (client.connections !== connections || !client.isConnected) return;
        unanswered -= 1;
        if (!fails) this.#done.add(number);
        client.acknowledge(packet, fails ? ReasonCode.unspecifiedError : 0);
      });
    };
    plant.addClient({ clientId, isLasting, filter: () => '$queue/jobs', onMessage });
  }
}
