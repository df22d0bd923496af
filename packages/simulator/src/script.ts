/**
 * Draws a simulation's random steps from the world's seed. It holds the probabilities, and knows
 * nothing of the expected results.
 */
import {
  type ConnectPacket,
  PacketType,
  type QoS,
  type SubscriptionRequest,
  topicMatchesFilter,
  type Will,
} from '@godwit/protocol';
import type { Client } from './world/client.ts';
import type { World } from './world/world.ts';

const topics = ['a', 'b', 'a/x', 'a/y', 'b/x'];
const filters = ['a', 'b', 'a/x', '#', 'a/#', '+/x', '+', 'b/#', '$share/g/a', '$share/g/#'];
const endless = 0xffffffff;
/** With the switch `late-clients`, the script does nothing for this many steps. */
const lateSteps = 100;

/** A step with its relative probability. */
type Step = readonly [weight: number, run: () => void];

export class Script {
  readonly #world: World;
  readonly #steps: readonly Step[];
  readonly #weights: number;
  /** Counter that names the messages. */
  #messages: number;
  #probes: number;
  /** The number of steps so far. */
  #count = 0;

  constructor(world: World) {
    this.#world = world;
    this.#messages = 0;
    this.#probes = 0;
    this.#steps = [
      [10, () => this.#connect()],
      [40, () => this.#publish()],
      [14, () => this.#subscribe()],
      [3, () => this.#unsubscribe()],
      [3, () => this.#leave()],
      [3, () => this.#someone(client => client.cut())],
      [2, () => this.#someone(client => client.pause())],
      [4, () => this.#someone(client => client.resume())],
      [2, () => this.#network()],
      [3, () => this.#habits()],
      [world.switches.has('crashes') ? 2 : 0, () => this.#crash()],
      [world.switches.has('disk-faults') ? 1 : 0, () => this.#disk()],
    ];
    this.#weights = this.#steps.reduce((sum, [weight]) => sum + weight, 0);
    if (!world.switches.has('reactions')) return;
    for (const client of world.clients) client.onAnswered = topic => this.#react(topic);
  }

  /** Runs one random action, then advances time. */
  async step(): Promise<void> {
    const { random, clock, backbone } = this.#world;
    for (const machine of this.#world.machines) {
      if (machine.isRunning) continue;
      // A reboot takes time, sometimes a lot. Other homes go on serving meanwhile.
      if (backbone !== null && random.chance(0.85)) continue;
      if (random.chance(0.3)) await clock.advance(random.pick([0, 100, 1000, 20_000]));
      if (this.#world.machines.includes(machine)) machine.boot();
    }
    let at = random.int(0, this.#weights - 1);
    this.#count += 1;
    // Without the script's queues, a log is nearly empty, as in a small installation.
    const isAsleep = this.#world.switches.has('late-clients') && this.#count < lateSteps;
    for (const [weight, run] of isAsleep ? [] : this.#steps) {
      at -= weight;
      if (at >= 0) continue;
      run();
      break;
    }
    await this.#world.advance(this.#pause());
  }

  /** Clears all faults, drains the traffic and checks the final state. */
  async finish(): Promise<void> {
    const world = this.#world;
    world.trace.add('finish');
    for (const client of world.clients) client.onAnswered = () => {};
    await world.recover();
    // The queue of a feature's absent client can fill a home's log, and so hold all messages up.
    for (const feature of world.features) feature.reconnect?.();
    await world.advance(3000);
    for (const client of world.clients) world.bringBack(client);
    await world.advance(10_000);
    // A client that was not reading has only now noticed that it was disconnected.
    for (const client of world.clients) world.bringBack(client);
    await world.clock.advance(10_000);
    world.model.finish();
    await this.#probe();
  }

  #pause(): number {
    const { random } = this.#world;
    if (random.chance(0.5)) return 0;
    return random.chance(0.9) ? random.int(0, 100) : random.pick([500, 2000, 5000, 12_000]);
  }

  #someone(act: (client: Client) => void): void {
    const open = this.#world.clients.filter(({ isOpen }) => isOpen);
    if (open.length === 0) return;
    const client = this.#world.random.pick(open);
    this.#world.trace.add(`someone: ${client.clientId}`);
    act(client);
  }

  #connect(): void {
    const { random, clients, trace } = this.#world;
    const away = clients.filter(({ isBusy }) => !isBusy);
    // Sometimes a connected client connects a second time.
    const client =
      away.length === 0 || random.chance(0.1) ? random.pick(clients) : random.pick(away);
    if (random.chance(0.1) || client.version === 5) client.version = random.pick([5, 5, 5, 4, 3]);
    const connect = this.#connectPacket(client);
    this.#setHabits(client);
    trace.add(`${client.clientId} > connect ${connect.cleanStart}`);
    client.connect(this.#world.connect(client.clientId), connect);
  }

  #connectPacket({ clientId, version }: Client): ConnectPacket {
    const { random } = this.#world;
    const packet: ConnectPacket = {
      type: PacketType.connect,
      protocolVersion: version,
      cleanStart: random.chance(0.15),
      keepAlive: random.chance(0.1) ? 10 : 0,
      clientId,
      will: random.chance(0.3) ? this.#will(version) : undefined,
    };
    if (version === 5) {
      packet.properties = {
        sessionExpiryInterval: random.pick([undefined, 0, 5, 60, 1000, endless, endless, endless]),
        receiveMaximum: random.pick([undefined, 1, 2, 10]),
        maximumPacketSize: random.chance(0.1) ? 120 : undefined,
        topicAliasMaximum: random.pick([undefined, 2, 10]),
      };
    }
    return packet;
  }

  #will(version: number): Will {
    const { random } = this.#world;
    const willDelayInterval = random.pick([0, 0, 3, 30]);
    return {
      topic: random.pick(topics),
      payload: this.#payload(),
      qos: random.int(0, 2) as QoS,
      retain: false,
      properties: version === 5 ? { willDelayInterval } : undefined,
    };
  }

  #payload(): Uint8Array {
    const { random } = this.#world;
    this.#messages += 1;
    const size = random.chance(0.1) ? random.int(100, 2000) : random.int(0, 40);
    return new TextEncoder().encode(`m${this.#messages} ${'x'.repeat(size)}`);
  }

  #publish(): void {
    const { random, trace } = this.#world;
    this.#someone(client => {
      const count = random.chance(0.3) ? random.int(1, 8) : 1;
      for (let i = 0; i < count && client.quota > 0; i += 1) {
        const retain = random.chance(0.2);
        const isRemoval = retain && random.chance(0.3);
        const messageExpiryInterval = random.chance(0.2) ? random.pick([1, 4, 60]) : undefined;
        const packet = {
          topic: random.pick(topics),
          payload: isRemoval ? new Uint8Array(0) : this.#payload(),
          qos: random.pick([0, 1, 1, 2, 2] as const),
          retain,
          properties: client.version === 5 ? { messageExpiryInterval } : undefined,
        };
        const name = isRemoval ? 'removal' : `m${this.#messages}`;
        trace.add(`${client.clientId} > ${name} on ${packet.topic} q${packet.qos} r${retain}`);
        client.publish(packet);
      }
    });
  }

  #subscribe(): void {
    const { random, trace } = this.#world;
    this.#someone(client => {
      const wanted = random.shuffle(filters).slice(0, random.pick([1, 1, 2]));
      const subscriptions = wanted.map(filter => this.#request(filter, client.version));
      for (const filter of wanted) client.filters.add(filter);
      const identifier = random.chance(0.3) ? random.int(1, 300) : 0;
      const isNamed = client.version === 5 && identifier !== 0;
      const properties = isNamed ? { subscriptionIdentifiers: [identifier] } : undefined;
      trace.add(`${client.clientId} > subscribe ${wanted}`);
      client.request(packetId => ({
        type: PacketType.subscribe,
        packetId,
        subscriptions,
        properties,
      }));
    });
  }

  #request(filter: string, version: number): SubscriptionRequest {
    const { random } = this.#world;
    const isNew = version === 5;
    return {
      filter,
      qos: random.pick([0, 1, 2, 2] as const),
      // [MQTT-3.8.3-4]
      noLocal: isNew && !filter.startsWith('$share') && random.chance(0.1),
      retainAsPublished: isNew && random.chance(0.2),
      retainHandling: isNew ? random.pick([0, 0, 1, 2] as const) : 0,
    };
  }

  #unsubscribe(): void {
    this.#someone(client => {
      if (client.filters.size > 0)
        this.#giveUp(client, this.#world.random.pick([...client.filters]));
    });
  }

  #giveUp(client: Client, filter: string): void {
    client.filters.delete(filter);
    this.#world.trace.add(`${client.clientId} > unsubscribe ${filter}`);
    client.request(packetId => ({ type: PacketType.unsubscribe, packetId, filters: [filter] }));
  }

  /**
   * Programs act on what they learn outside MQTT. Right after an acknowledgement, a client that the
   * message concerns does something, while the message may still be on its way.
   */
  #react(topic: string): void {
    const { random, clients } = this.#world;
    for (const client of clients) {
      const matching = [...client.filters].filter(one => topicMatchesFilter(topic, one));
      if (!client.isOpen || matching.length === 0 || !random.chance(0.3)) continue;
      const act = random.int(0, 5);
      if (act === 0) client.cut();
      else if (act === 1) client.disconnect(0, undefined);
      else for (const filter of matching) this.#giveUp(client, filter);
      this.#subscribe();
    }
  }

  #leave(): void {
    const { random } = this.#world;
    this.#someone(client => {
      const isWillWanted = client.version === 5 && random.chance(0.3);
      client.disconnect(isWillWanted ? 4 : 0, undefined);
    });
  }

  #network(): void {
    const { random, network } = this.#world;
    if (network.links.length === 0) return;
    const link = random.pick(network.links);
    const direction = random.pick(['toCaller', 'toListener'] as const);
    const act = random.int(0, 3);
    if (act === 0) link.cut();
    else if (act === 1) link.freeze(direction);
    else link.thaw(direction);
  }

  #habits(): void {
    this.#someone(client => this.#setHabits(client));
  }

  #setHabits({ habits }: Client): void {
    const { random } = this.#world;
    habits.ackDelayMsMax = random.pick([0, 0, 20, 500]);
    habits.neverChance = random.pick([0, 0, 0, 0.3, 1]);
  }

  #crash(): void {
    const { random } = this.#world;
    const machine = this.#world.someMachine();
    const { disk, trace } = machine;
    if (!machine.isRunning) return;
    if (random.chance(0.5)) machine.crash(random.chance(0.7));
    else {
      disk.crashingCall = disk.calls + random.int(1, 20);
      trace(`crash at call ${disk.crashingCall}`);
    }
  }

  #disk(): void {
    const world = this.#world;
    const { random } = world;
    const machine = world.machines.find(({ hasRoom }) => !hasRoom) ?? world.someMachine();
    const { disk, trace } = machine;
    const act = random.int(0, 4);
    if (act === 0) {
      disk.failingCall = disk.calls + random.int(1, 10);
      trace(`failure at call ${disk.failingCall}`);
    } else if (act > 2 || !machine.hasRoom) world.setRoom(machine, Number.POSITIVE_INFINITY);
    else if (world.switches.has('shortages') && random.chance(0.5))
      world.setRoom(machine, 1 << 30, random.pick(['EMFILE', 'ENFILE', 'ENOMEM']));
    else world.setRoom(machine, random.pick([0, 1000, 20_000]));
  }

  /** A new client asks for all that is retained. */
  async #probe(): Promise<void> {
    const { clock, model, backbone } = this.#world;
    this.#probes += 1;
    const probe = this.#world.stranger(`probe${this.#probes}`);
    probe.connect(this.#world.straight(probe.clientId), {
      type: PacketType.connect,
      protocolVersion: 5,
      cleanStart: true,
      keepAlive: 0,
      clientId: probe.clientId,
    });
    await clock.advance(this.#world.leaseCheckMs);
    const all = { filter: '#', qos: 2, noLocal: false, retainAsPublished: true } as const;
    probe.request(packetId => ({
      type: PacketType.subscribe,
      packetId,
      subscriptions: [{ ...all, retainHandling: 0 }],
    }));
    await clock.advance(backbone === null ? 0 : 3000);
    model.probed(probe.clientId);
    probe.disconnect(0, undefined);
    await clock.settle();
  }
}
