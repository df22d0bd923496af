/**
 * Two subscribers hold their acknowledgements back. The clean session must get every message, in order,
 * also from the disk. The stored session has a queue of three: it must get
 * each message whose publisher was not refused, end with the retained value, and learn what it missed.
 */
import { Unwritten } from '@godwit/broker/internal';
import { PacketType, type PublishPacket } from '@godwit/protocol';
import { type Plant, propertyOf } from '../plant/plant.ts';
import type { PlantClient } from '../plant/plant-client.ts';
import type { Action, Feature } from '../world/feature.ts';

const topics = { clean: '$full/clean', job: '$full/stored/job', state: '$full/stored/state' };

/** All queues together have memory for two messages, and continue on a large disk. */
export function overflows(): Feature {
  const settings = { limits: { totalQueueMessagesMax: 2 }, storage: { bytesMax: 2 ** 30 } };
  return { settings: () => settings };
}

/** Publishers and other homes pause after a few messages that the disk has not written yet. */
export function pauses({ random }: Plant): Feature {
  const { pauseBytes } = Unwritten;
  Unwritten.pauseBytes = random.pick([0, 200, 2000]);
  const end = (): void => {
    Unwritten.pauseBytes = pauseBytes;
  };
  return { end };
}

export class FullQueues implements Feature {
  readonly actions: readonly Action[];
  readonly #plant: Plant;
  readonly #publisher: PlantClient;
  readonly #clean: PlantClient;
  /** Each function sends a PUBACK that a subscriber has held back. */
  readonly #held: (() => void)[] = [];
  /** By number: the topic of each message that was sent after its subscriber's SUBACK. */
  readonly #sent = new Map<number, string>();
  readonly #acknowledged = new Set<number>();
  readonly #got = new Set<number>();
  /** The connection of the clean session that has a SUBACK, and the last number that it has got. */
  #cleanConnection = 0;
  #cleanLast = 0;
  #isStoredSubscribed = false;
  #skipped = 0;
  #count = 0;

  constructor(plant: Plant) {
    const { random } = plant;
    this.#plant = plant;
    this.#publisher = plant.addClient({
      clientId: 'crammer',
      isLasting: false,
      onPuback: (number, reasonCode) => void (reasonCode < 0x80 && this.#acknowledged.add(number)),
    });
    this.#clean = plant.addClient({
      clientId: 'laggard',
      isLasting: false,
      filter: () => this.#beginClean(),
      onSubscribed: () => (this.#cleanConnection = this.#clean.connections),
      onMessage: (packet, client) => this.#receive(packet, client),
    });
    plant.addClient({
      clientId: 'crammed',
      isLasting: true,
      queueMessagesMax: 3,
      filter: () => (this.#isStoredSubscribed ? '$full/none' : '$full/stored/+'),
      onSubscribed: () => (this.#isStoredSubscribed = true),
      onMessage: (packet, client) => this.#receive(packet, client),
    });
    const burst = (): void => {
      for (let left = random.int(1, 8); left > 0; left -= 1)
        this.#publish(random.pick(Object.values(topics)));
    };
    this.actions = [
      [0.5, burst],
      [0.5, () => this.#held.shift()?.()],
      [0.03, () => this.calm()],
    ];
  }

  calm(): void {
    for (const acknowledge of this.#held.splice(0)) acknowledge();
  }

  open(): string[] {
    const lastState = this.#acknowledgedOn(topics.state).at(-1) ?? 0;
    const hasState = [...this.#got].some(n => n >= lastState && this.#sent.get(n) === topics.state);
    const dropsOldest = this.#plant.world.config.delivery.queueFullPolicy === 'drop-oldest';
    const lost = [topics.clean, ...(dropsOldest ? [] : [topics.job])]
      .flatMap(topic => this.#acknowledgedOn(topic))
      .filter(number => !this.#got.has(number));
    // A crash may take a gap that has only just begun.
    if (!hasState && lastState > 0 && !this.#hasCrashed) lost.push(lastState);
    if (lost.length === 0) return this.#untold();
    return lost.map(number => `acknowledged and lost: ${this.#sent.get(number)} ${number}`);
  }

  /** Only a message that follows a gap can carry its count, so this publishes one if need be. */
  #untold(): string[] {
    const missed = this.#acknowledgedOn(topics.state).filter(number => !this.#got.has(number));
    if (this.#skipped >= missed.length || this.#hasCrashed) return [];
    this.#publish(topics.job);
    return [`crammed has missed ${missed.length} messages, and was told of ${this.#skipped}`];
  }

  get #hasCrashed(): boolean {
    return this.#plant.world.model.ledger.crashes > 0;
  }

  #acknowledgedOn(topic: string): number[] {
    return [...this.#sent.keys()].filter(
      number => this.#sent.get(number) === topic && this.#acknowledged.has(number),
    );
  }

  /** A new clean session is owed nothing. @returns its filter */
  #beginClean(): string {
    for (const [number, topic] of this.#sent) if (topic === topics.clean) this.#sent.delete(number);
    return topics.clean;
  }

  #receive(packet: PublishPacket, client: PlantClient): void {
    const number = Number(Buffer.from(packet.payload).toString());
    const { connections } = client;
    this.#plant.world.trace.add(`${client.role.clientId} gets ${number}`);
    this.#got.add(number);
    this.#skipped += Number(propertyOf(packet, 'skipped') ?? 0);
    if (client === this.#clean && this.#sent.has(number)) {
      if (number <= this.#cleanLast) this.#plant.world.fail(`laggard got ${number} out of order`);
      this.#cleanLast = number;
    }
    this.#held.push(() => client.connections === connections && client.acknowledge(packet));
    if (this.#plant.isCalm) this.calm();
  }

  #publish(topic: string): void {
    const clean = this.#clean;
    const isOwed =
      topic === topics.clean
        ? clean.isConnected && clean.connections === this.#cleanConnection
        : this.#isStoredSubscribed;
    if (!isOwed || !this.#publisher.isConnected || this.#count === 0xffff) return;
    this.#count += 1;
    this.#sent.set(this.#count, topic);
    this.#plant.world.trace.add(`crammer > ${this.#count} on ${topic}`);
    const flags = { qos: 1, retain: topic === topics.state, dup: false } as const;
    const payload = Buffer.from(`${this.#count}`);
    this.#publisher.send({
      type: PacketType.publish,
      topic,
      payload,
      packetId: this.#count,
      ...flags,
    });
  }
}
