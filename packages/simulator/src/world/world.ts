/**
 * The parts of a simulation, on one clock: clients, network, machines, and the model that checks
 * them. The script drives them.
 */
import { homeOf } from '@godwit/broker/internal';
import { PacketType } from '@godwit/protocol';
import type { Config, ListenerConfig } from '@godwit/server';
import type { LocalLimits } from '@godwit/storage-local';
import { SimulatedDisk } from '@godwit/storage-local/internal/simulated-disk';
import { FaultNetwork, SeededRandom, VirtualClock } from '@godwit/testkit';
import {
  type ByteStream,
  MemoryNetwork,
  memoryPair,
  type PeerCertificate,
} from '@godwit/transport';
import { Model } from '../model/model.ts';
import { Backbone } from './backbone.ts';
import { checkBooks } from './check-books.ts';
import { Client } from './client.ts';
import { Database } from './database.ts';
import { EdgeStream } from './edge-stream.ts';
import type { Feature } from './feature.ts';
import { type ConfigChanges, homeConfig, otherPolicies } from './home-config.ts';
import { type Fault, firstHome, type Life } from './life.ts';
import type { Calendar } from './life-clock.ts';
import { LogServers, leaseCheckMs } from './log-servers.ts';
import { Machine } from './machine.ts';
import { ScriptedRemote } from './scripted-remote.ts';
import type { SharedStorage } from './shared-storage.ts';
import type { Trace } from './trace.ts';

const strategies = ['round-robin', 'least-inflight', 'sticky-client'] as const;
const endless = 0xffffffff;

export class World {
  readonly clock: VirtualClock;
  readonly calendar: Calendar = { errorMs: 0 };
  readonly random: SeededRandom;
  readonly network: FaultNetwork;
  /** Null for a single broker. */
  readonly backbone: Backbone | null = null;
  /** Null unless the only home runs in a cluster. */
  readonly logServers: LogServers | null = null;
  /** The log servers or a database; null if the machines keep their data on their own disks. */
  readonly shared: SharedStorage | null = null;
  readonly model: Model;
  readonly clients: readonly Client[];
  readonly trace: Trace;
  /** The names of the features and kinds of fault that are on. */
  readonly switches: ReadonlySet<string>;
  /** Add all features before the first machine boots. */
  readonly features: Feature[] = [];
  readonly remote: ScriptedRemote = new ScriptedRemote();
  /** The settings of the listener that the randomly acting MQTT clients connect to. */
  listener: Partial<ListenerConfig> = {};
  /** The certificate that a client of a feature shows. */
  certificateOf: (clientId: string) => PeerCertificate | undefined = () => undefined;
  /** Small segments, so that a log has many. */
  engineLimits: Partial<LocalLimits> = { segmentBytes: 8192 };
  /** The true time since which {@link isWell} has held whenever time passed. */
  wellSinceMs = 0;
  #config: Config | null = null;
  /** The processes that are reading their configuration again. */
  readonly #reloading = new WeakSet<Life>();
  readonly #machines = new Map<string, Machine>();
  readonly #fault: Fault;
  readonly #settings: ConfigChanges;
  readonly #straight: MemoryNetwork;
  readonly #outgoingMax: number;
  /** Number of broker runs so far. */
  #lives = 0;

  constructor(
    seed: number,
    homes: number,
    switches: ReadonlySet<string>,
    trace: Trace,
    fault: Fault,
  ) {
    const random = new SeededRandom(seed);
    const clock = new VirtualClock();
    this.random = random;
    this.clock = clock;
    this.trace = trace;
    trace.nowMs = () => clock.monotonicMs();
    this.switches = switches;
    this.#fault = fault;
    const firstDisk = this.newDisk();
    const lags = switches.has('lags');
    const isSmall = random.chance(0.2) && !lags;
    const receiveMaximum = random.pick([5, 100, 1024]);
    this.#outgoingMax = Math.min(20, receiveMaximum);
    const isOlder = !switches.has('default-policies');
    const inflightMax = random.pick(lags ? [2, 4] : [2, 20, 1024]);
    const isPaced = inflightMax === 1024 && switches.has('paced-windows');
    this.#settings = {
      limits: {
        receiveMaximum,
        ...(!isPaced && { inflightMax }),
        outboundBytesMax: 65_536,
        ...(isSmall && { queueMessagesMax: 3 }),
      },
      delivery: {
        queueFullPolicy: random.pick(['drop-newest', 'drop-oldest', 'reject']),
        ...(switches.has('balanced') && { sharedStrategy: 'balanced' }),
        ...(isOlder && !switches.has('balanced') && { sharedStrategy: random.pick(strategies) }),
      },
      // The quota is small, so that the log is often full.
      storage: {
        bytesMax: 256 * 1024,
        syncIntervalMs: switches.has('delayed-syncs') ? 5000 : 0,
      },
    };
    this.model = new Model({
      wallMs: clock.wallMs,
      note: line => trace.add(line),
      mayDrop: isSmall,
      rejects: this.#settings.delivery!.queueFullPolicy === 'reject',
      hasHops: homes > 1,
    });
    this.network = new FaultNetwork({
      clock,
      random: new SeededRandom(random.uint32()),
      splitChance: random.pick([0, 0.3]),
      delayMsMax: random.pick(lags ? [0] : [0, 5, 40]),
    });
    this.#straight = new MemoryNetwork(clock.defer);
    const length = 7 + Math.floor(homes / 3);
    this.clients = Array.from({ length }, (_, i) => this.stranger(`c${i}`));
    if (homes > 1) this.backbone = this.#newBackbone(homes);
    if (switches.has('takeovers')) {
      const own = new SeededRandom(random.uint32());
      this.logServers = new LogServers(clock, own, fault.takeoverWithout);
      this.shared = this.logServers;
    } else if (switches.has('database'))
      this.shared = new Database(clock, new SeededRandom(random.uint32()));
    this.#addMachine(firstHome, firstDisk);
    this.#followMap();
  }

  get machines(): Machine[] {
    return [...this.#machines.values()];
  }

  /** The configuration that the operator has written. */
  get config(): Config {
    this.#config ??= homeConfig(
      this.switches.has('default-policies') ? {} : otherPolicies(this.switches.has('suspensions')),
      this.#settings,
      ...this.features.map(one => one.settings?.() ?? {}),
    );
    return this.#config;
  }

  /** Whether every home runs on {@link config}. */
  get isConfigInForce(): boolean {
    return this.machines.every(({ life }) => life?.inForce === this.config);
  }

  #newBackbone(homes: number): Backbone {
    const { clock, trace, switches } = this;
    const names = Array.from({ length: homes }, (_, i) => `${i}`);
    const random = new SeededRandom(this.random.uint32());
    // With alarms, homes exchange figures of the real process, whose lengths differ between runs.
    const splits = !switches.has('alarms');
    const backbone = new Backbone(names, clock, random, trace, splits, switches.has('lags'));
    backbone.onChange = () => this.#followMap();
    return backbone;
  }

  /** Whether what a home announces reaches all others. */
  get isLinked(): boolean {
    return this.backbone === null || this.#isQuiet;
  }

  /** Whether a missing right suspends a subscription, instead of ending it. */
  get suspends(): boolean {
    return this.switches.has('suspensions') || this.switches.has('default-policies');
  }

  /** Whether all homes are linked, and their storage takes every message. */
  get isWell(): boolean {
    return (
      this.isLinked &&
      this.machines.every(
        ({ isHealthy, life }) => isHealthy && life!.server.broker.inspector.storage === 'ready',
      )
    );
  }

  /** A cluster's home asks the log servers before it admits a client, and after it has stood still. */
  get leaseCheckMs(): number {
    return this.shared === null ? 0 : leaseCheckMs;
  }

  /** The process of the first home, if it accepts clients. */
  get first(): Life | null {
    return this.#machines.get(firstHome)!.life;
  }

  /** Reads the features' settings anew. The homes reload when time passes. */
  reconfigure(): void {
    this.#config = null;
  }

  /** The process of a client's home, if it accepts clients. */
  lifeOf(clientId: string): Life | null {
    return this.#machines.get(this.homeOf(clientId))?.life ?? null;
  }

  /** A connection without faults that only a feature's own model sees; null while the home is down. */
  dial(clientId: string, life: Life | null = this.lifeOf(clientId)): ByteStream | null {
    if (life === null) return null;
    const [near, far] = memoryPair(this.clock.defer);
    const stream = new EdgeStream(far, null, this.clock.wallMs);
    life.accept(Object.assign(stream, { peerCertificate: this.certificateOf(clientId) }));
    return near;
  }

  fail(fault: string): void {
    this.model.ledger.fail(fault);
  }

  /** Lets time pass until a call of the operator has ended. */
  async run<T>(call: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([call]).then(() => {
      isSettled = true;
    });
    if (await this.clock.advanceUntil(() => isSettled, 60_000)) return call;
    throw new Error('a call of the operator got no answer within a minute');
  }

  /** Draws no random number if there is only one machine. */
  someMachine(random: SeededRandom = this.random): Machine {
    return this.backbone === null ? this.machines[0] : random.pick(this.machines);
  }

  /** A connection with faults. Now and then it leads to the wrong home, which must refuse it. */
  connect(clientId: string): ByteStream {
    const { backbone, random } = this;
    const isWrong = backbone !== null && random.chance(0.05);
    return this.network.connect(isWrong ? random.pick(backbone.map.homes) : this.homeOf(clientId));
  }

  /** A connection without faults. */
  straight(clientId: string): ByteStream {
    return this.#straight.connect(this.homeOf(clientId));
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

  /** Sets the free space on a machine's disk. With `shortage`, no file opens until the next call. */
  setRoom({ disk, trace }: Machine, bytes: number, shortage: string | null = null): void {
    trace(shortage ?? `room ${!Number.isFinite(bytes)}`);
    disk.shortage = shortage;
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
    const triesMax = this.switches.has('slow-starts') || this.shared !== null ? 20 : 5;
    for (let tries = 0; tries < triesMax && !this.#isReady; tries += 1) {
      for (const machine of this.machines) if (!machine.isRunning) machine.boot();
      await this.clock.advance(5000);
    }
    if (!this.#isReady) this.model.ledger.fail('the broker did not come up on a good disk');
  }

  /** Lets time pass, then runs the model's time-based checks. */
  async advance(ms: number): Promise<void> {
    const [wasQuiet, wasWell] = [this.#isQuiet, this.isWell];
    this.#reload();
    await this.clock.advance(ms);
    if (this.#isReady) this.model.tick();
    if (!wasWell || !this.isWell) this.wellSinceMs = this.clock.wallMs();
    this.model.ledger.transit.observe(wasQuiet && this.#isQuiet);
  }

  /** Ends all connections and sessions. @throws AssertionError if a broker has miscounted */
  checkBooks(): Promise<void> {
    for (const client of this.clients) client.cut();
    const brokers = this.machines.flatMap(({ life }) => life?.server.broker ?? []);
    return checkBooks(brokers, this.clock);
  }

  /** Ends everything: nothing is left that could run. */
  end(): void {
    for (const client of this.clients) client.cut();
    for (const feature of this.features) feature.end?.();
    for (const machine of this.machines) machine.end();
  }

  /** Has each home with an old configuration reload. On a full disk that can fail, and is tried again. */
  #reload(): void {
    for (const { life } of this.machines) {
      if (life === null || life.inForce === this.config || this.#reloading.has(life)) continue;
      this.#reloading.add(life);
      void life
        .reload()
        .catch(error => this.trace.add(`reload failed: ${error.message}`))
        .then(() => this.#reloading.delete(life));
    }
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

  homeOf(clientId: string): string {
    return this.backbone === null ? firstHome : homeOf(this.backbone.map, clientId);
  }

  /** Keeps one machine for each home in the share map. */
  #followMap(): void {
    const homes = this.backbone?.map.homes ?? [firstHome];
    for (const name of homes) if (!this.#machines.has(name)) this.#addMachine(name, this.newDisk());
    for (const [name, machine] of this.#machines) {
      if (homes.includes(name)) continue;
      machine.end();
      this.#machines.delete(name);
    }
  }

  newDisk(): SimulatedDisk {
    const { random, clock } = this;
    const disk = new SimulatedDisk({ random: new SeededRandom(random.uint32()), clock });
    // With tiny files and batches, a slow disk would write only a few kilobytes a second.
    disk.latencyMaxMs = random.pick(this.switches.has('knobs') ? [0, 1, 2, 3] : [0, 1, 5, 30]);
    return disk;
  }

  /** A calendar with an error of its own, on top of the error that all machines share. */
  #ownCalendar(): Calendar {
    const { calendar, random } = this;
    const ownMs = random.pick([0, 700, 60_000, 86_400_000]) * random.pick([1, -1]);
    return {
      get errorMs() {
        return calendar.errorMs + ownMs;
      },
    };
  }

  #addMachine(name: string, disk: SimulatedDisk): void {
    const { clock, model, backbone, shared } = this;
    const calendar = this.switches.has('own-calendars') ? this.#ownCalendar() : this.calendar;
    const machine = new Machine({
      ...{ name, clock, calendar, model, disk, shared },
      config: () => this.config,
      remote: this.remote,
      hooks: own => this.features.reduce((hooks, feature) => feature.hooks?.(hooks) ?? hooks, own),
      hasAlarms: this.switches.has('alarms'),
      startsSlowly: this.switches.has('slow-starts'),
      engineLimits: () => this.engineLimits,
      fault: this.#fault,
      mesh: lifeClock => backbone?.optionsOf(name, lifeClock),
      nextSeed: () => {
        this.#lives += 1;
        return this.random.seed + this.#lives;
      },
      isHomeOf: clientId => this.homeOf(clientId) === name,
      trace: line => this.trace.add(backbone === null ? line : `${name} ${line}`),
    });
    this.#machines.set(name, machine);
    this.network.listen(name, stream => machine.acceptClient(stream, this.listener));
    this.#straight.listen(name, stream => machine.acceptClient(stream, this.listener));
    backbone?.network.listen(name, stream => machine.acceptPeer(stream));
  }
}
