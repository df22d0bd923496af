/**
 * A stream keeps every acknowledged reading with its time, and each reader gets all of them in
 * order: a stored session, a client that names its next offset, and a program on `readStream`.
 */
import { readStream } from '@godwit/client';
import { ChangingFilter } from '../plant/changing-filter.ts';
import { type Plant, propertyOf, type Received } from '../plant/plant.ts';
import { Program } from '../plant/program.ts';
import type { Action, Feature } from '../world/feature.ts';
import type { ConfigChanges } from '../world/home-config.ts';

/** No run lasts this long, so retention must never delete a reading. */
const keepSeconds = 12 * 3600;

interface Reader {
  readonly clientId: string;
  /** A stored session may get messages again after a crash. */
  readonly mayRepeat: boolean;
  readonly got: Set<number>;
  offset: number;
}

export class Streams implements Feature {
  readonly actions: readonly Action[];
  readonly #plant: Plant;
  readonly #filter: ChangingFilter;
  readonly #readers: Reader[] = [];
  readonly #program: Program;
  /** The reading at each offset, as the first reader saw it. */
  readonly #stream = new Map<number, number>();

  constructor(plant: Plant) {
    this.#plant = plant;
    this.#filter = new ChangingFilter(plant);
    this.#addRaw(this.#reader('reader-stored', true));
    this.#addRaw(this.#reader('reader-counting', false));
    const reader = this.#reader('reader-program', false);
    let position: string | undefined;
    this.#program = new Program(plant, reader.clientId, async client => {
      const from = position === undefined ? 'earliest' : { position };
      for await (const entry of await readStream(client, 'readings', { from })) {
        const { offset, message, isReset, skipped } = entry;
        if (isReset || skipped > 0) plant.world.fail(`false gap: reported at offset ${offset}`);
        ({ position } = entry);
        this.#read(reader, offset, {
          payload: message.payload,
          properties: { userProperties: [...message.userProperties] },
        });
      }
    });
    this.actions = [this.#filter.action, [0.02, () => this.#program.cut()]];
  }

  settings(): ConfigChanges {
    return { streams: [{ name: 'readings', filter: this.#filter.text, keepSeconds }] };
  }

  calm(): void {
    this.#filter.widen();
  }

  open(): string[] {
    const plant = this.#plant;
    const southSinceMs = Math.max(this.#filter.southSinceMs, plant.deniedUntilMs.receive);
    return this.#readers.flatMap(({ clientId, got }) =>
      plant
        .missing(got, 0, southSinceMs, false)
        .map(number => `acknowledged and lost: ${clientId} never read ${number}`),
    );
  }

  /** Checks that the history is whole, and that a message sent now gets the present time. */
  async finish(): Promise<void> {
    const { world } = this.#plant;
    const { broker } = world.first!.server;
    const [{ firstOffset, lastOffset }] = broker.streams.list();
    if (firstOffset > 1) world.fail(`deleted early: the stream begins at offset ${firstOffset}`);
    this.end();
    for (const client of this.#plant.clients) client.cut();
    const topic = '$plant/north/temp';
    const payload = Buffer.from('{"number":0}');
    await world.run(broker.publishDurably([{ topic, payload, qos: 1, retain: false }]));
    const { items } = await world.run(
      broker.streams.history('readings', { from: `offset:${lastOffset + 1}` }),
    );
    const errorMs = items[0].atMs - world.clock.wallMs() - world.calendar.errorMs;
    if (Math.abs(errorMs) > 2000) world.fail(`wrong time: a new message is off by ${errorMs} ms`);
  }

  end(): void {
    this.#program.end();
  }

  #reader(clientId: string, mayRepeat: boolean): Reader {
    const reader = { clientId, mayRepeat, got: new Set<number>(), offset: 0 };
    this.#readers.push(reader);
    return reader;
  }

  #addRaw(reader: Reader): void {
    this.#plant.addClient({
      clientId: reader.clientId,
      isLasting: reader.mayRepeat,
      filter: () =>
        `$stream/readings@${reader.mayRepeat ? 'earliest' : `offset:${reader.offset + 1}`}`,
      onMessage: (packet, client) => {
        this.#read(reader, Number(propertyOf(packet, 'offset')), packet);
        client.acknowledge(packet);
      },
    });
  }

  #read(reader: Reader, offset: number, packet: Received): void {
    const { world } = this.#plant;
    const { number } = this.#plant.received(reader.clientId, packet);
    if (!(offset > reader.offset || reader.mayRepeat)) {
      world.fail(`out of order: ${reader.clientId} got offset ${offset} after ${reader.offset}`);
    }
    if ((this.#stream.get(offset) ?? number) !== number) {
      world.fail(`offset ${offset} was reading ${this.#stream.get(offset)} and is now ${number}`);
    }
    this.#stream.set(offset, number);
    reader.got.add(number);
    reader.offset = Math.max(offset, reader.offset);
  }
}
