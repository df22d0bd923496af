/**
 * The parts of a simulation, on one clock: clients, network, machines, and the model that checks
 * them. The script drives them.
 */
import { type BrokerOptions, homeOf } from '@godwit/broker';
import { PacketType } from '@godwit/protocol';
import { SimulatedDisk } from '@godwit/storage-local/simulated-disk';
import { FaultNetwork, SeededRandom, VirtualClock } from '@godwit/testkit';
import { type ByteStream, MemoryNetwork } from '@godwit/transport';
import { Model } from '../model/model.ts';
import { Backbone } from './backbone.ts';
import { Client } from './client.ts';
import type { Fault } from './life.ts';
import type { Calendar } from './life-clock.ts';
import { Machine } from './machine.ts';
import type { Trace } from './trace.ts';

const firstHome = 'h0';
const endless = 0xffffffff;

export class World {
  readonly clock: VirtualClock;
  readonly calendar: Calendar = { errorMs: 0 };
  readonly random: SeededRandom;
  readonly network: FaultNetwork;
  /** Null for a single broker. */
  readonly backbone: Backbone | null = null;
  readonly model: Model;
  readonly clients: readonly Client[];
  readonly trace: Trace;
  readonly #machines = new Map<string, Machine>();
  readonly #fault: Fault;
  readonly #broker: Pick<BrokerOptions, 'limits' | 'queueFullPolicy' | 'sharedStrategy'>;
  readonly #straight: MemoryNetwork;
  readonly #outgoingMax: number;
  /** Number of broker runs so far. */
  #lives = 0;

  constructor(seed: number, homes: number, trace: Trace, fault: Fault) {
    const random = new SeededRandom(seed);
    const clock = new VirtualClock();
    this.random = random;
    this.clock = clock;
    this.trace = trace;
    this.#fault = fault;
    const firstDisk = this.#newDisk();
    const isSmall = random.chance(0.2);
    const receiveMaximum = random.pick([5, 100, 1024]);
    this.#outgoingMax = Math.min(20, receiveMaximum);
    this.#broker = {
      limits: {
        receiveMaximum,
        inflightMax: random.pick([2, 20, 1024]),
        outboundBytesMax: 65_536,
        queueMessagesMax: isSmall ? 3 : undefined,
      },
      queueFullPolicy: random.pick(['drop-newest', 'drop-oldest', 'reject']),
      sharedStrategy: random.pick(['round-robin', 'least-inflight', 'sticky-client']),
    };
    this.model = new Model({
      wallMs: clock.wallMs,
      note: line => trace.add(line),
      mayDrop: isSmall,
      rejects: this.#broker.queueFullPolicy === 'reject',
      hasHops: homes > 1,
    });
    this.network = new FaultNetwork({
      clock,
      random: new SeededRandom(random.uint32()),
      splitChance: random.pick([0, 0.3]),
      delayMsMax: random.pick([0, 5, 40]),
    });
    this.#straight = new MemoryNetwork(clock.defer);
    const length = 7 + Math.floor(homes / 3);
    this.clients = Array.from({ length }, (_, i) => this.stranger(`c${i}`));
    if (homes > 1) {
      const names = Array.from({ length: homes }, (_, i) => `h${i}`);
      this.backbone = new Backbone(names, clock, new SeededRandom(random.uint32()), trace);
      this.backbone.onChange = () => this.#followMap();
    }
    this.#addMachine(firstHome, firstDisk);
    this.#followMap();
  }

  get machines(): Machine[] {
    return [...this.#machines.values()];
  }

  /** Draws no random number if there is only one machine. */
  someMachine(random: SeededRandom = this.random): Machine {
    return this.backbone === null ? this.machines[0] : random.pick(this.machines);
  }

  /** A connection with faults. Now and then it leads to the wrong home, which must refuse it. */
  connect(clientId: string): ByteStream {
    const { backbone, random } = this;
    const isWrong = backbone !== null && random.chance(0.05);
    return this.network.connect(isWrong ? random.pick(backbone.map.homes) : this.#homeOf(clientId));
  }

  /** A connection without faults. */
  straight(clientId: string): ByteStream {
    return this.#straight.connect(this.#homeOf(clientId));
  }

  /** A client that the script does not pick. */
  stranger(clientId: string): Client {
    const { clock, trace } = this;
    const random = new SeededRandom(this.random.uint32());
    const outgoingMax = this.#outgoingMax;
    return new Client({ clientId, clock, random, outgoingMax, trace: what => trace.add(what) });
  }

  /** Lets a client answer at once, and reconnects it to collect what its session has queued. */
  bringBack(client: Client): void {
    const { version, clientId, isBusy } = client;
    client.behave();
    if (isBusy) return;
    client.connect(this.straight(clientId), {
      type: PacketType.connect,
      protocolVersion: version,
      cleanStart: false,
      keepAlive: 0,
      clientId,
      properties: version === 5 ? { sessionExpiryInterval: endless } : undefined,
    });
  }

  /** Sets the free space on a machine's disk. */
  setRoom({ disk, trace }: Machine, bytes: number): void {
    trace(`room ${!Number.isFinite(bytes)}`);
    disk.bytesMax = disk.bytesUsed + bytes;
    this.model.troubled(this.machines.some(({ hasRoom }) => !hasRoom));
  }

  /** Ends the faults of the disks and of the clients' network, and starts all brokers. */
  async recover(): Promise<void> {
    for (const machine of this.machines) {
      machine.disk.failingCall = Number.POSITIVE_INFINITY;
      machine.disk.crashingCall = Number.POSITIVE_INFINITY;
      this.setRoom(machine, Number.POSITIVE_INFINITY);
    }
    for (const link of this.network.links) {
      link.thaw('toCaller');
      link.thaw('toListener');
    }
    // A disk call that is under way may still fail.
    await this.clock.advance(1000);
    for (let tries = 0; tries < 5 && !this.#isReady; tries += 1) {
      for (const machine of this.machines) if (!machine.isRunning) machine.boot();
      await this.clock.advance(5000);
    }
    if (!this.#isReady) this.model.ledger.fail('the broker did not come up on a good disk');
  }

  /** Lets time pass, then runs the model's time-based checks. */
  async advance(ms: number): Promise<void> {
    const wasQuiet = this.#isQuiet;
    await this.clock.advance(ms);
    if (this.#isReady) this.model.tick();
    this.model.ledger.transit.observe(wasQuiet && this.#isQuiet);
  }

  /** Ends everything: nothing is left that could run. */
  end(): void {
    for (const client of this.clients) client.cut();
    for (const machine of this.machines) machine.end();
  }

  get #isReady(): boolean {
    return this.machines.every(({ isReady }) => isReady);
  }

  /** Nothing keeps a message from crossing between homes. */
  get #isQuiet(): boolean {
    if (!this.backbone?.isWhole || this.backbone.map.move !== null) return false;
    return this.machines.every(
      ({ isHealthy, mesh }) => isHealthy && mesh!.status().peers.every(peer => peer.isLinked),
    );
  }

  #homeOf(clientId: string): string {
    return this.backbone === null ? firstHome : homeOf(this.backbone.map, clientId);
  }

  /** Keeps one machine for each home in the share map. */
  #followMap(): void {
    const homes = this.backbone?.map.homes ?? [firstHome];
    for (const name of homes)
      if (!this.#machines.has(name)) this.#addMachine(name, this.#newDisk());
    for (const [name, machine] of this.#machines) {
      if (homes.includes(name)) continue;
      machine.end();
      this.#machines.delete(name);
    }
  }

  #newDisk(): SimulatedDisk {
    const { random, clock } = this;
    const disk = new SimulatedDisk({ random: new SeededRandom(random.uint32()), clock });
    disk.latencyMaxMs = random.pick([0, 1, 5, 30]);
    return disk;
  }

  #addMachine(name: string, disk: SimulatedDisk): void {
    const { clock, calendar, model, backbone } = this;
    const machine = new Machine({
      ...{ clock, calendar, model, disk },
      broker: this.#broker,
      fault: this.#fault,
      mesh: lifeClock => backbone?.optionsOf(name, lifeClock),
      nextSeed: () => {
        this.#lives += 1;
        return this.random.seed + this.#lives;
      },
      isHomeOf: clientId => this.#homeOf(clientId) === name,
      trace: line => this.trace.add(backbone === null ? line : `${name} ${line}`),
    });
    this.#machines.set(name, machine);
    this.network.listen(name, stream => machine.acceptClient(stream));
    this.#straight.listen(name, stream => machine.acceptClient(stream));
    backbone?.network.listen(name, stream => machine.acceptPeer(stream));
  }
}
