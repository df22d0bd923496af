/**
 * Workers of two balanced groups: both versions, both kinds of session, several speeds and windows,
 * and private subscriptions. The invariant: while a connected worker is idle and may take a waiting
 * job, it gets one within five seconds. No acknowledged job is lost, and QoS 2 reaches one worker.
 * That also holds after the workers' rule has been wrong for a moment. A worker gets nothing from
 * after its UNSUBACK.
 */
import type { AsyncHooks } from '@godwit/broker';
import { PacketType, type PublishPacket } from '@godwit/protocol';
import type { Timer } from '@godwit/runtime';
import type { Plant } from '../plant/plant.ts';
import type { Action, Feature } from '../world/feature.ts';
import type { ConfigChanges } from '../world/home-config.ts';
import { CutReturns } from './cut-returns.ts';
import { WorkerClient } from './worker-client.ts';

const groups = ['mail', 'print'] as const;
const filterOf = (group: string): string => `$share/${group}/$work/${group}`;
const settingsTopic = '$work/settings';
const repliesPrefix = '$work/replies/';
const idleMsMax = 5000;
const checkMs = 250;
/** Upper bound on the time in which a healthy system queues a job, or learns of a member. */
const arrivalMs = 2000;
/** A log with more unwritten bytes than this is behind. */
const behindBytes = 16_384;
/** A large job exceeds this Maximum Packet Size, which some workers have. */
const smallBytes = 200;

interface Job {
  readonly group: string;
  readonly qos: 1 | 2;
  readonly isLarge: boolean;
  /** The count of {@link CutReturns} when the job was published. */
  readonly cutReturns: number;
  isDone: boolean;
  /** The worker that has got the job with QoS 2 before any other got it; null after QoS 1. */
  owner?: Worker | null;
}

interface Worker {
  readonly client: WorkerClient;
  /** The first worker is in every group and never leaves, so no group ends. */
  readonly groups: readonly string[];
  readonly qos: 1 | 2;
  readonly workMs: number;
  /** The true time since which the worker has been idle beside a job that it may take. */
  starvedSinceMs: number | null;
  awayUntilMs: number;
  isWorking: boolean;
}

export class Workers implements Feature {
  readonly actions: readonly Action[];
  readonly #plant: Plant;
  readonly #workers: readonly Worker[];
  readonly #publishers: readonly WorkerClient[];
  /** A job's packet identifier is its number. */
  readonly #jobs = new Map<number, Job>();
  /** The jobs that are acknowledged, and that no worker has done. */
  readonly #undone = new Map<number, Job>();
  readonly #cutReturns: CutReturns;
  #lastNumber = 0;
  #acceptedAtMs = 0;
  #visits = 0;
  #isRuleWrong = false;
  /** The groups whose first worker has had its SUBACK. */
  readonly #founded = new Set<string>();
  #timer: Timer;

  constructor(plant: Plant) {
    const { random } = plant;
    this.#plant = plant;
    this.#cutReturns = new CutReturns(plant.world);
    this.#workers = Array.from({ length: 6 }, (_, i) => this.#newWorker(i));
    this.#publishers = [0, 1, 2].map(i => {
      const client = new WorkerClient({ clientId: `boss${i}`, version: 5, isStored: false });
      client.onAccepted = number => {
        this.#acceptedAtMs = plant.world.clock.wallMs();
        const job = this.#jobs.get(number);
        if (job?.isDone === false) this.#undone.set(number, job);
      };
      return client;
    });
    this.#timer = plant.world.clock.after(checkMs, () => this.#check());
    this.actions = [
      [1, () => this.#connect()],
      [0.25, () => this.#publish(random.pick([1, 4, 30]))],
      [0.08, () => this.#stop(random.pick(this.#workers))],
      [0.03, () => this.#leave(random.pick(this.#workers.slice(1)))],
      [0.05, () => this.#visit(random.pick(this.#workers), random.pick([1, 5]))],
      [0.03, () => plant.world.advance(7000)],
      ...(plant.world.suspends ? [[0.015, () => this.#spoilRule()] as const] : []),
    ];
  }

  /** The script's clients may have tiny queues, but those of the workers never overflow. */
  settings(): ConfigChanges {
    return {
      limits: { queueMessagesMax: 100_000, receiveMaximum: 1024 },
      delivery: { sharedStrategy: 'balanced' },
      // A group's share of the log is a limit too.
      storage: { bytesMax: 8 * 1024 * 1024 },
    };
  }

  hooks(others: AsyncHooks): AsyncHooks {
    if (!this.#plant.world.suspends) return others;
    return {
      ...others,
      waitsForRight: () => true,
      authorizeSubscribe: (client, request) =>
        !(this.#isRuleWrong && request.filter.includes('/$work/')) &&
        (others.authorizeSubscribe?.(client, request) ?? true),
    };
  }

  reconnect(): void {
    for (const worker of this.#workers) worker.awayUntilMs = 0;
    this.#connect();
  }

  open(): string[] {
    this.reconnect();
    return Array.from(
      this.#undone.keys(),
      number => `acknowledged and lost: no worker did job ${number}`,
    );
  }

  async finish(): Promise<void> {
    this.end();
  }

  end(): void {
    this.#timer.cancel();
    for (const client of this.#clients) client.cut();
  }

  get #clients(): WorkerClient[] {
    return [...this.#publishers, ...this.#workers.map(({ client }) => client)];
  }

  #newWorker(index: number): Worker {
    const { random } = this.#plant;
    const isStored = index === 0 || random.chance(0.6);
    const client = new WorkerClient({
      clientId: `hand${index}`,
      version: random.pick([4, 5, 5] as const),
      isStored,
      // Only a client with a Keep Alive has a paced window. This one never needs a ping.
      keepAlive: this.#plant.world.switches.has('paced-windows') ? 65_535 : 0,
      receiveMaximum: random.pick([undefined, 1, 20]),
      maximumPacketSize: index > 0 && random.chance(0.3) ? smallBytes : undefined,
    });
    const worker: Worker = {
      client,
      groups: index === 0 || random.chance(0.4) ? groups : [random.pick(groups)],
      // A QoS 2 message ends with a session in memory, as the standard demands.
      qos: isStored && random.chance(0.4) ? 2 : 1,
      workMs: random.pick([0, 0, 20, 300, 3000]),
      starvedSinceMs: null,
      awayUntilMs: 0,
      isWorking: false,
    };
    const hasSettings = random.chance(0.6);
    client.onConnected = () => {
      for (const group of worker.groups) client.subscribe(filterOf(group), worker.qos);
      if (hasSettings) client.subscribe(settingsTopic, 1);
    };
    client.onMessage = packet => this.#received(worker, packet);
    return worker;
  }

  /** Makes the workers' rule wrong for some seconds. Nobody owes the jobs that are published meanwhile. */
  async #spoilRule(): Promise<void> {
    const { world, random } = this.#plant;
    this.#publish(random.pick([0, 30, 200]));
    await world.advance(arrivalMs);
    if (world.wellSinceMs + arrivalMs > world.clock.wallMs()) return;
    // The broker may still be reading the burst of a publisher that pauses for the disk.
    const isReading =
      this.#publishers.some(({ openPublishes }) => openPublishes > 0) ||
      this.#acceptedAtMs + arrivalMs / 2 > world.clock.wallMs();
    if (isReading && world.switches.has('pauses')) return;
    for (const isWrong of [true, false]) {
      world.trace.add(`the workers' rule is ${isWrong ? 'wrong' : 'right'}`);
      this.#isRuleWrong = isWrong;
      for (const { life } of world.machines) void life?.server.broker.reauthorize();
      const lastsMs = isWrong ? random.pick([100, 3000, 40_000]) : arrivalMs;
      await world.advance(lastsMs);
      // After 30 s a session drops what holds it up, and no other worker may get a begun QoS 2 job.
      if (lastsMs > 30_000)
        for (const [number, { owner }] of this.#undone) if (owner) this.#undone.delete(number);
    }
  }

  #connect(): void {
    const { world } = this.#plant;
    const nowMs = world.clock.monotonicMs();
    const due = this.#workers.filter(({ awayUntilMs }) => awayUntilMs <= nowMs);
    for (const client of [...this.#publishers, ...due.map(one => one.client)]) {
      const stream = client.hasStream ? null : world.dial(client.kind.clientId);
      if (stream !== null) client.connect(stream);
    }
  }

  #stop(worker: Worker): void {
    const { world, random } = this.#plant;
    world.trace.add(`${worker.client.kind.clientId} stops`);
    worker.awayUntilMs = world.clock.monotonicMs() + random.pick([0, 3000, 20_000, 60_000]);
    worker.client.cut();
  }

  /** Lets a worker join and leave new groups, as a service does that waits for replies. A successor then dies in the last one. */
  async #visit({ client }: Worker, count: number): Promise<void> {
    const { world } = this.#plant;
    let [topic, filter] = ['', ''];
    if (!client.isConnected) return;
    for (let left = count; left > 0; left -= 1) {
      this.#visits += 1;
      topic = `${repliesPrefix}${this.#visits}`;
      filter = `$share/replies/${topic}`;
      client.subscribe(filter, 1);
      client.unsubscribe(filter);
    }
    const connection = client.connections;
    await world.advance(checkMs);
    const isSame = client.isConnected && client.connections === connection;
    const stream = isSame && client.openUnsubscribes === 0 ? world.dial('successor') : null;
    if (stream === null) return;
    const successor = new WorkerClient({ clientId: 'successor', version: 5, isStored: false });
    successor.onConnected = () => successor.subscribe(filter, 1);
    successor.connect(stream);
    await world.advance(checkMs);
    const flags = { qos: 1, retain: false, dup: false, packetId: 1 } as const;
    if (successor.isConnected)
      successor.send({ type: PacketType.publish, topic, payload: Buffer.from('0'), ...flags });
    await world.advance(checkMs);
    successor.cut();
  }

  #leave({ client }: Worker): void {
    const filter = groups.map(filterOf).find(one => client.subscribed.has(one));
    if (filter === undefined) return;
    this.#plant.world.trace.add(`${client.kind.clientId} leaves ${filter}`);
    client.unsubscribe(filter);
  }

  #publish(count: number): void {
    const { random, world } = this.#plant;
    const publisher = random.pick(this.#publishers);
    for (const group of groups)
      if (this.#workers[0].client.subscribed.has(filterOf(group))) this.#founded.add(group);
    for (let left = count; left > 0 && publisher.isConnected; left -= 1) {
      const group = random.pick([...groups, ...groups, 'settings']);
      if (group !== 'settings' && !this.#founded.has(group)) continue;
      const [qos, isLarge] = [random.pick([1, 1, 1, 2] as const), random.chance(0.1)];
      this.#lastNumber += 1;
      const packetId = this.#lastNumber;
      const cutReturns = this.#cutReturns.count();
      const job = { group, qos, isLarge, cutReturns, isDone: false };
      if (group !== 'settings') this.#jobs.set(packetId, job);
      world.trace.add(`${publisher.kind.clientId} > job ${packetId} for ${group} q${qos}`);
      const payload = Buffer.from(`${packetId}`.padEnd(isLarge ? smallBytes : 0));
      const flags = { qos, retain: false, dup: false };
      publisher.send({
        type: PacketType.publish,
        topic: `$work/${group}`,
        payload,
        packetId,
        ...flags,
      });
    }
  }

  #received(worker: Worker, packet: PublishPacket): void {
    const { world } = this.#plant;
    const { clientId } = worker.client.kind;
    const job = this.#jobOf(packet);
    world.trace.add(`${clientId} gets job ${numberOf(packet)} q${packet.qos}`);
    if (packet.topic.startsWith(repliesPrefix))
      world.fail(`${clientId} got ${packet.topic} from after its UNSUBACK`);
    if (job !== undefined) {
      worker.starvedSinceMs = null;
      if (job.owner === undefined) job.owner = packet.qos === 2 ? worker : null;
      if (job.owner !== null && job.owner !== worker && !this.#mayComeTwice(job))
        world.fail(
          `job ${numberOf(packet)} went to ${clientId} after another worker had it with QoS 2`,
        );
    }
    this.#work(worker);
  }

  /**
   * Whether a second worker may get this QoS 2 job. A job that is queued for a stored worker with QoS 1
   * becomes a QoS 1 message, which a crash during its return to the group doubles.
   */
  #mayComeTwice({ group, cutReturns }: Job): boolean {
    return (
      this.#cutReturns.count() > cutReturns &&
      this.#workers.some(
        ({ client, groups, qos }) => qos === 1 && client.kind.isStored && groups.includes(group),
      )
    );
  }

  /** Does the held jobs one after another. */
  #work(worker: Worker): void {
    const { world, isCalm } = this.#plant;
    const { held } = worker.client;
    const [packet] = held;
    if (worker.isWorking || packet === undefined) return;
    worker.isWorking = true;
    world.clock.after(isCalm ? 0 : worker.workMs, () => {
      worker.isWorking = false;
      if (held[0] === packet) {
        const job = this.#jobOf(packet);
        if (job !== undefined) job.isDone = true;
        this.#undone.delete(numberOf(packet));
        worker.client.acknowledge();
      }
      this.#work(worker);
    });
  }

  #jobOf(packet: PublishPacket): Job | undefined {
    return this.#jobs.get(numberOf(packet));
  }

  #check(): void {
    const { world } = this.#plant;
    this.#timer = world.clock.after(checkMs, () => this.#check());
    this.#cutReturns.count();
    const nowMs = world.clock.monotonicMs();
    const isWhole = world.isWell && !this.#isRuleWrong;
    for (const worker of this.#workers) {
      const { isConnected, held, kind } = worker.client;
      const waiting = isWhole && isConnected && held.length === 0 ? this.#waitingFor(worker) : [];
      const isStarved = waiting.length > 0 && !this.#isDiskBehind();
      worker.starvedSinceMs = isStarved ? (worker.starvedSinceMs ?? nowMs) : null;
      if (nowMs - (worker.starvedSinceMs ?? nowMs) <= idleMsMax) continue;
      world.fail(`${kind.clientId} is idle for 5 s, while the jobs ${waiting.slice(0, 9)} wait`);
      this.#traceGroups();
      worker.starvedSinceMs = null;
    }
  }

  /** With tiny batches, a slow disk needs seconds for a burst, and the jobs behind it wait for their sync. */
  #isDiskBehind(): boolean {
    return this.#plant.world.machines.some(
      ({ life }) => life!.server.broker.memory.holders.unwritten > behindBytes,
    );
  }

  #traceGroups(): void {
    const { world } = this.#plant;
    for (const { client, qos, workMs } of this.#workers)
      world.trace.add(JSON.stringify({ ...client.kind, qos, workMs, held: client.held.length }));
    for (const { life, trace } of world.machines) {
      const { inspector } = life!.server.broker;
      for (const group of inspector.groups())
        trace(JSON.stringify([group, ...(inspector.members(group.filter) ?? [])]));
    }
  }

  /** The jobs that the worker may take, and that were sent to no worker. */
  #waitingFor(worker: Worker): number[] {
    const { subscribed, kind } = worker.client;
    const { world } = this.#plant;
    if (this.#undone.size === 0) return [];
    const held = new Set(this.#workers.flatMap(({ client }) => client.held.map(numberOf)));
    const away = this.#workers.filter(({ client }) => client.kind.isStored && !client.isConnected);
    const hasLimit = kind.version === 5 && kind.maximumPacketSize !== undefined;
    // Only the broker knows which QoS 2 messages it has begun to deliver.
    const mayBeBegun = (job: Job): boolean => job.qos === 2 && away.some(({ qos }) => qos === 2);
    const open = [...this.#undone]
      .filter(([number]) => !held.has(number))
      .filter(([, job]) => subscribed.has(filterOf(job.group)) && !(job.isLarge && hasLimit))
      .filter(([, job]) => !mayBeBegun(job) && (job.owner ?? worker) === worker);
    // A stored session keeps what it was sent for 30 s after its connection. If its client returns,
    // it gets those jobs again at the pace of its window.
    let sent = 0;
    for (const { client } of this.#workers.filter(({ client }) => client.kind.isStored)) {
      const { clientId } = client.kind;
      const session = world.lifeOf(clientId)?.server.broker.inspector.session(clientId);
      sent += Math.max(0, (session?.inflightMessages ?? 0) - client.held.length);
    }
    return open.length > sent ? open.map(([number]) => number) : [];
  }
}

function numberOf({ payload }: PublishPacket): number {
  return Number(Buffer.from(payload).toString());
}
