/** The publishers, readers and workers of a simulation, and the promises that they check. */
import { PacketType, type PublishPacket, ReasonCode } from '@godwit/protocol';
import type { Clock } from '@godwit/runtime';
import type { SeededRandom } from '@godwit/testkit';
import { StreamClient } from './stream-client.ts';

export const definitions = {
  streams: [{ name: 'all', filter: 'jobs/#' }],
  queues: [{ name: 'jobs', filter: 'jobs/#', inflightMax: 4, ackSeconds: 2, attemptsMax: 3 }],
} as const;

/** A message's number is the start of its payload. */
export function numberOf({ payload }: { payload: Uint8Array }): number {
  return Number.parseInt(Buffer.from(payload).toString('latin1', 0, 12), 10);
}

export class StreamModel {
  readonly faults: string[] = [];
  readonly clients: readonly StreamClient[];
  /** Workers answer every job at once. */
  isCalm = false;
  readonly #clock: Clock;
  readonly #random: SeededRandom;
  readonly #trace: (line: string) => void;
  readonly #writers: readonly StreamClient[];
  readonly #acknowledged = new Set<number>();
  /** The messages that a worker has answered with success. */
  readonly #done = new Set<number>();
  /** The message at each offset, as the first reader saw it. */
  readonly #stream = new Map<number, number>();
  /** The highest offset that each reader has seen. */
  readonly #read = new Map<string, number>();
  #published = 0;

  constructor(clock: Clock, random: SeededRandom, trace: (line: string) => void) {
    this.#clock = clock;
    this.#random = random;
    this.#trace = trace;
    const onPuback = (number: number, reasonCode: number): void => {
      if (reasonCode < 0x80) this.#acknowledged.add(number);
    };
    this.#writers = [0, 1, 2].map(
      i => new StreamClient({ clientId: `writer${i}`, isLasting: false, onPuback }),
    );
    const others = [0, 1, 2, 3].flatMap(i => [this.#reader(i), this.#worker(i)]);
    this.clients = [...this.#writers, ...others];
  }

  get acknowledged(): number {
    return this.#acknowledged.size;
  }

  /** Each message is both a job and a part of the stream. Its packet identifier is its number. */
  publish(): void {
    const writer = this.#random.pick(this.#writers);
    if (!writer.isConnected || this.#published === 0xffff) return;
    this.#published += 1;
    const packetId = this.#published;
    const payload = Buffer.from(`${packetId}`.padEnd(this.#random.pick([12, 2000])));
    const flags = { qos: 1, retain: false, dup: false } as const;
    writer.send({ type: PacketType.publish, topic: 'jobs/a', payload, packetId, ...flags });
  }

  /** The promises that are not fulfilled yet. */
  open(lastOffset: number, dead: ReadonlySet<number>): string[] {
    const streamed = new Set(this.#stream.values());
    const lost = [...this.#acknowledged].filter(one => !this.#done.has(one) && !dead.has(one));
    const missing = [...this.#acknowledged].filter(one => !streamed.has(one));
    const behind = [...this.#read].filter(([, offset]) => offset !== lastOffset);
    return [
      ...lost.map(number => `job ${number} is neither done nor dead`),
      ...missing.map(number => `message ${number} is not in the stream`),
      ...behind.map(([id, offset]) => `${id} has read to ${offset} of ${lastOffset}`),
    ];
  }

  /** A stored reader repeats its first start. The others name the offset that they need next. */
  #reader(i: number): StreamClient {
    const [clientId, isLasting] = [`reader${i}`, i % 2 === 0];
    this.#read.set(clientId, 0);
    return new StreamClient({
      clientId,
      isLasting,
      filter: () =>
        `$stream/all@${isLasting ? 'earliest' : `offset:${this.#read.get(clientId)! + 1}`}`,
      onMessage: (packet, client) => {
        const [offset, number] = [propertyOf(packet, 'offset'), numberOf(packet)];
        const next = this.#read.get(clientId)! + 1;
        this.#trace(`${clientId} reads ${number} at ${offset}`);
        if (offset > next || (offset < next && !isLasting)) {
          this.faults.push(`${clientId} got offset ${offset} instead of ${next}`);
        }
        if ((this.#stream.get(offset) ?? number) !== number) {
          this.faults.push(`offset ${offset} was ${this.#stream.get(offset)} and is now ${number}`);
        }
        this.#stream.set(offset, number);
        this.#read.set(clientId, Math.max(offset, next - 1));
        client.send({ type: PacketType.puback, packetId: packet.packetId, reasonCode: 0 });
      },
    });
  }

  /** Every tenth job always fails. Others are sometimes refused, or answered too late. */
  #worker(i: number): StreamClient {
    const [clientId, isLasting] = [`worker${i}`, i === 0];
    const { inflightMax, attemptsMax } = definitions.queues[0];
    let [connection, unanswered] = [0, 0];
    const onMessage = (packet: PublishPacket, client: StreamClient): void => {
      const [number, attempt] = [numberOf(packet), propertyOf(packet, 'attempt')];
      const { connections } = client;
      if (connection !== connections) [connection, unanswered] = [connections, 0];
      unanswered += 1;
      this.#trace(`${clientId} gets ${number}, attempt ${attempt}`);
      if (!(attempt <= attemptsMax)) this.faults.push(`job ${number} has attempt ${attempt}`);
      if (unanswered > inflightMax && !isLasting)
        this.faults.push(`${clientId} has ${unanswered} jobs`);
      const fails = number % 10 === 0 || (!this.isCalm && this.#random.chance(0.1));
      this.#clock.after(this.isCalm ? 0 : this.#random.pick([0, 0, 0, 50, 500, 2500]), () => {
        if (client.connections !== connections || !client.isConnected) return;
        unanswered -= 1;
        if (!fails) this.#done.add(number);
        const reasonCode = fails ? ReasonCode.unspecifiedError : 0;
        client.send({ type: PacketType.puback, packetId: packet.packetId, reasonCode });
      });
    };
    return new StreamClient({ clientId, isLasting, filter: () => '$queue/jobs', onMessage });
  }
}

function propertyOf({ properties }: PublishPacket, wanted: string): number {
  return Number(properties?.userProperties?.find(([name]) => name === wanted)?.[1]);
}
