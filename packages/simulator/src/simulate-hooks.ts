/**
 * Simulates a broker with unruly hooks. Persistent clients publish, drop out and take over their
 * own sessions while hooks are pending. The disk is slow but does not fail.
 */
import type { AsyncHooks } from '@godwit/broker';
import { PacketType } from '@godwit/protocol';
import { SimulatedDisk } from '@godwit/storage-local/simulated-disk';
import { FaultNetwork, SeededRandom, VirtualClock } from '@godwit/testkit';
import { DeliveryCheck } from './hooks/delivery-check.ts';
import { bystanderId, hookTimeoutMs, UnrulyHooks } from './hooks/unruly-hooks.ts';
import type { SimulateOptions, Verdict } from './simulate.ts';
import { Client } from './world/client.ts';
import { EdgeStream } from './world/edge-stream.ts';
import { Life } from './world/life.ts';
import { Trace } from './world/trace.ts';

export interface SimulateHooksOptions extends Omit<SimulateOptions, 'fault' | 'homes'> {
  /** A deliberate fault between the broker and its hooks, which the checks have to find. */
  readonly fault?: (hooks: AsyncHooks) => AsyncHooks;
}

const topics = ['public/a', 'public/b', 'public/c', 'staff/door'];
const outgoingMax = 10;
/** Long enough for every pending hook, write and resend to finish. */
const settleMs = 5_000;

/** Runs all steps, then checks that nothing was lost. */
export async function simulateHooks(options: SimulateHooksOptions): Promise<Verdict> {
  const run = new HookRun(options);
  let steps = 0;
  try {
    await run.start();
    for (; steps < options.steps; steps += 1) await run.step(steps);
    await run.finish();
  } catch (error) {
    run.faults.push(`uncaught: ${error instanceof Error ? error.stack : String(error)}`);
  }
  run.life.end();
  return { faults: [...run.faults], hash: run.trace.hash, steps };
}

class HookRun {
  readonly faults: string[] = [];
  readonly trace: Trace;
  readonly life: Life;
  readonly #clock = new VirtualClock();
  readonly #random: SeededRandom;
  readonly #network: FaultNetwork;
  readonly #hooks: UnrulyHooks;
  readonly #check: DeliveryCheck;
  readonly #clients: readonly Client[];

  constructor({ seed, print, fault = hooks => hooks }: SimulateHooksOptions) {
    const clock = this.#clock;
    const random = new SeededRandom(seed);
    const fail = (found: string): void => void this.faults.push(found);
    this.trace = new Trace(print ?? null);
    this.#random = random;
    this.#hooks = new UnrulyHooks(clock, random, fail);
    this.#check = new DeliveryCheck(fail);
    this.#clients = ['c0', 'c1', 'c2', 'c3'].map(clientId => this.#newClient(clientId));
    const disk = new SimulatedDisk({ random, clock });
    disk.latencyMaxMs = random.pick([0, 5]);
    const broker = { limits: { hookTimeoutMs }, hooks: fault(this.#hooks.hooks) };
    this.life = new Life({
      clock,
      calendar: { errorMs: 0 },
      random,
      disk,
      broker,
      engineLimits: { segmentBytes: 65_536, entryBytesMax: 4096 },
      fault: {},
      onReady: () => this.trace.add('ready'),
      onFailure: () => fail('the disk failed'),
      onRefused: error => fail(`did not start: ${String(error)}`),
    });
    this.#network = new FaultNetwork({ clock, random, splitChance: 0.3, delayMsMax: 5 });
    this.#network.listen('broker', stream =>
      this.life.accept(new EdgeStream(stream, this.#check.watch(), clock.wallMs)),
    );
  }

  async start(): Promise<void> {
    await this.#clock.advanceUntil(() => this.life.isReady, settleMs);
    const bystander = this.#newClient(bystanderId);
    bystander.version = 5;
    this.#connect(bystander);
    subscribe(bystander, '#');
    await this.#clock.advance(settleMs);
  }

  async step(step: number): Promise<void> {
    const random = this.#random;
    const client = random.pick(this.#clients);
    const topic = random.pick(topics);
    if (!client.isBusy || (client.isOpen && random.chance(0.05))) this.#connect(client);
    else if (random.chance(0.05)) client.cut();
    else if (client.isOpen) this.#send(client, topic, `m${step}`);
    await this.#clock.advance(random.int(0, 100));
  }

  async finish(): Promise<void> {
    this.#hooks.isCalm = true;
    await this.#clock.advance(settleMs);
    for (const client of this.#clients) if (!client.isOpen) this.#connect(client);
    await this.#clock.advance(settleMs);
    this.#check.finish();
    for (const { clientId, isOpen, quota } of this.#clients) {
      if (!isOpen || quota < outgoingMax) this.faults.push(`never answered: ${clientId}`);
    }
    for (const error of this.#hooks.unreported) this.faults.push(`never reported: ${error}`);
  }

  #send(client: Client, topic: string, text: string): void {
    const random = this.#random;
    if (random.chance(0.1)) subscribe(client, topic);
    else if (random.chance(0.05)) {
      client.request(packetId => ({ type: PacketType.unsubscribe, packetId, filters: [topic] }));
    } else if (client.quota > 0) {
      const qos = random.pick([0, 1, 2, 2] as const);
      this.trace.add(`${client.clientId} > ${text} ${topic} QoS ${qos}`);
      client.publish({ topic, payload: new TextEncoder().encode(text), qos, retain: false });
    }
  }

  #newClient(clientId: string): Client {
    const trace = (line: string): void => this.trace.add(line);
    const client = new Client({
      clientId,
      clock: this.#clock,
      random: this.#random,
      outgoingMax,
      trace,
    });
    client.version = this.#random.pick([4, 5] as const);
    return client;
  }

  #connect(client: Client): void {
    client.connect(this.#network.connect('broker'), {
      type: PacketType.connect,
      protocolVersion: client.version,
      clientId: client.clientId,
      cleanStart: false,
      keepAlive: 0,
      properties: client.version === 5 ? { sessionExpiryInterval: 86_400 } : undefined,
    });
  }
}

function subscribe(client: Client, filter: string): void {
  const request = {
    filter,
    qos: 2,
    noLocal: false,
    retainAsPublished: client.version === 5,
    retainHandling: 0,
  } as const;
  client.request(packetId => ({ type: PacketType.subscribe, packetId, subscriptions: [request] }));
}
