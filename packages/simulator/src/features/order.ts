/**
 * Several homes keep one order. Authors on different homes write the same topics, in turn and at
 * once. No watcher may see a message before one that was acknowledged earlier, and each watcher must
 * end with the retained value.
 */
import { PacketType, type PublishPacket } from '@godwit/protocol';
import type { Timer } from '@godwit/runtime';
import type { Plant } from '../plant/plant.ts';
import type { PlantClient } from '../plant/plant-client.ts';
import type { Action, Feature } from '../world/feature.ts';
import type { ConfigChanges } from '../world/home-config.ts';
import type { World } from '../world/world.ts';

/** A message. Its number is its payload and its packet identifier. */
interface Write {
  readonly number: number;
  readonly topic: string;
  readonly retain: boolean;
  readonly home: string;
  readonly sentAtMs: number;
  /** Null until the PUBACK. `after` counts the writes that had been sent by then. */
  acknowledged: { readonly atMs: number; readonly after: number } | null;
}

interface Watcher {
  readonly clientId: string;
  readonly seen: Set<Write>;
  /** The last write of each retained topic. */
  readonly last: Map<string, Write>;
  /** The topics whose repeat a restart of the watcher's home may have prevented. */
  readonly doubtful: Set<string>;
}

const filter = (): string => '$order/#';
const writesPerTopic = 6;
const sampleMs = 20;
/** The homes' common clock is exact to within the latency of their links. */
const latencyMs = 200;
/** Links and leases are back this long after a fault. */
const recoveryMs = 2000;
/** Linked homes repeat a value within this time after a race. */
const repeatMs = 2000;

export class Order implements Feature {
  readonly actions: readonly Action[];
  readonly #plant: Plant;
  readonly #world: World;
  readonly #writes: Write[] = [];
  readonly #authors: PlantClient[];
  readonly #watchers: Watcher[];
  readonly #subscribed = new Set<string>();
  /** The last time at which each home was down. */
  readonly #downAtMs = new Map<string, number>();
  /** The last time at which a link or a disk was faulty. */
  #faultAtMs = Number.NEGATIVE_INFINITY;
  /** When each topic was last written, until its repeats must have been made. */
  readonly #unsettled = new Map<string, number>();
  #timer: Timer | undefined;

  constructor(plant: Plant) {
    this.#plant = plant;
    this.#world = plant.world;
    this.#authors = [0, 1, 2, 3, 4].map(i => this.#addAuthor(`author${i}`));
    this.#watchers = [0, 1, 2, 3].map(i => this.#addWatcher(`watcher${i}`));
    const write = (): void => this.#write();
    this.actions = [
      [0.3, write],
      [0.3, write],
    ];
    this.#sample();
  }

  settings(): ConfigChanges {
    return this.#world.switches.has('strict-order') ? { delivery: { strictOrder: true } } : {};
  }

  open(): string[] {
    const owed = this.#writes.filter(({ acknowledged }) => acknowledged !== null);
    return this.#watchers.flatMap(({ clientId, seen }) =>
      owed.filter(one => !seen.has(one)).map(one => `${clientId} never got write ${one.number}`),
    );
  }

  async finish(): Promise<void> {
    const world = this.#world;
    const probe = this.#addWatcher('order-probe');
    this.#plant.open();
    await world.advance(10_000);
    for (const [topic, kept] of probe.last) {
      const newer = this.#writes.find(
        one => one.topic === topic && one.acknowledged !== null && gapMs(kept, one) >= 0,
      );
      if (newer) world.fail(`${topic} retains write ${kept.number} instead of ${newer.number}`);
      for (const { clientId, last, doubtful } of this.#watchers) {
        const { number } = last.get(topic) ?? {};
        if (number === kept.number || doubtful.has(topic)) continue;
        world.fail(`${clientId} ends with write ${number}, but ${topic} retains ${kept.number}`);
      }
    }
  }

  end(): void {
    this.#timer?.cancel();
  }

  #addAuthor(clientId: string): PlantClient {
    const onPuback = (number: number, reasonCode: number): void => {
      if (reasonCode >= 0x80) return;
      const atMs = this.#world.clock.wallMs();
      this.#writes[number - 1].acknowledged = { atMs, after: this.#writes.length };
      this.#world.trace.add(`write ${number} is acknowledged`);
      if (!this.#plant.isCalm && this.#plant.random.chance(0.6)) this.#write();
    };
    return this.#plant.addClient({ clientId, isLasting: false, onPuback });
  }

  #addWatcher(clientId: string): Watcher {
    const watcher: Watcher = {
      clientId,
      seen: new Set(),
      last: new Map(),
      doubtful: new Set(),
    };
    const subscribed = this.#subscribed;
    this.#plant.addClient({
      clientId,
      isLasting: true,
      // A second SUBSCRIBE would bring the retained values, and so hide a wrong last value.
      get filter() {
        return subscribed.has(clientId) ? undefined : filter;
      },
      onSubscribed: () => {
        if (this.#world.isLinked) subscribed.add(clientId);
      },
      onMessage: (packet, client) => {
        this.#receive(watcher, packet);
        client.acknowledge(packet);
      },
    });
    return watcher;
  }

  #write(): void {
    const { random, world } = this.#plant;
    const author = random.pick(this.#authors);
    const number = this.#writes.length + 1;
    const isWatched = this.#subscribed.size >= this.#watchers.length;
    if (!author.isConnected || !isWatched || number > 0xffff) return;
    const retain = random.chance(0.6);
    const topic = `$order/${retain ? Math.floor(number / writesPerTopic) : 'command'}`;
    const [home, sentAtMs] = [world.homeOf(author.role.clientId), world.clock.wallMs()];
    this.#writes.push({ number, topic, retain, home, sentAtMs, acknowledged: null });
    this.#unsettled.set(topic, sentAtMs);
    world.trace.add(`${home} gets write ${number} on ${topic} of home ${world.homeOf(topic)}`);
    const fields = { topic, retain, payload: Buffer.from(`${number}`), packetId: number };
    author.send({ type: PacketType.publish, qos: 1, dup: false, ...fields });
  }

  #receive({ clientId, seen, last }: Watcher, { payload, retain }: PublishPacket): void {
    const world = this.#world;
    const write = this.#writes[Number(Buffer.from(payload).toString()) - 1];
    world.trace.add(`${clientId} on ${world.homeOf(clientId)} sees write ${write.number}`);
    last.set(write.topic, write);
    if (retain || seen.has(write)) return;
    const allowedMs = this.#allowedMs(write);
    const early = seen.values().find(other => gapMs(write, other) >= allowedMs);
    if (early) world.fail(`${clientId} saw write ${early.number} before ${write.number}`);
    seen.add(write);
  }

  /** For how long after its acknowledgement a write that arrives now may have been overtaken. */
  #allowedMs({ sentAtMs, retain, home }: Write): number {
    const sinceMs = sentAtMs - recoveryMs;
    const down = [...this.#downAtMs].filter(([, atMs]) => atMs >= sinceMs).map(([name]) => name);
    if (this.#faultAtMs >= sinceMs || down.length > 1) return Number.POSITIVE_INFINITY;
    if (retain || this.#world.switches.has('strict-order')) return down.length * latencyMs;
    return down.includes(home) ? Number.POSITIVE_INFINITY : 1000;
  }

  #onDown(home: string): void {
    for (const { clientId, doubtful } of this.#watchers) {
      if (this.#world.homeOf(clientId) !== home) continue;
      for (const topic of this.#unsettled.keys()) doubtful.add(topic);
    }
  }

  #sample(): void {
    const { clock, machines, backbone } = this.#world;
    const nowMs = clock.wallMs();
    if (backbone?.isWhole === false || machines.some(({ hasRoom }) => !hasRoom))
      this.#faultAtMs = nowMs;
    // A link can be cut and healed between two samples.
    if (backbone !== null) this.#faultAtMs = Math.max(this.#faultAtMs, backbone.healedAtMs);
    for (const { name } of machines.filter(({ isReady }) => !isReady)) {
      if (this.#downAtMs.get(name) !== nowMs - sampleMs) this.#onDown(name);
      this.#downAtMs.set(name, nowMs);
    }
    const troubleAtMs = Math.max(this.#faultAtMs, ...this.#downAtMs.values());
    for (const [topic, atMs] of this.#unsettled)
      if (nowMs - Math.max(atMs, troubleAtMs + recoveryMs) > repeatMs)
        this.#unsettled.delete(topic);
    this.#timer = clock.after(sampleMs, () => this.#sample());
  }
}

/** The time from the acknowledgement of `first` to the sending of `second`; -1 in any other order. */
function gapMs({ acknowledged }: Write, second: Write): number {
  const isLater = acknowledged !== null && second.number > acknowledged.after;
  return isLater ? second.sentAtMs - acknowledged.atMs : -1;
}
