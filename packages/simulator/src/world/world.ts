/**
 * The parts of a simulation, on one clock: clients, network, broker process, disk, and the model
 * that checks them. The script drives them.
 */
import type { BrokerOptions } from '@godwit/broker';
import { SimulatedDisk } from '@godwit/storage-local/simulated-disk';
import { FaultNetwork, SeededRandom, VirtualClock } from '@godwit/testkit';
import { MemoryNetwork } from '@godwit/transport';
import { Model } from '../model/model.ts';
import { Client } from './client.ts';
import { EdgeStream } from './edge-stream.ts';
import { type Fault, Life } from './life.ts';
import type { Calendar } from './life-clock.ts';
import type { Trace } from './trace.ts';

const clientCount = 7;
/** Small segments, so that a log has many, and a small quota, so that it is often full. */
const engineLimits = {
  segmentBytes: 8192,
  entryBytesMax: 4096,
  acceptBytesMax: 256 * 1024,
  cacheBytesMax: 64 * 1024 * 1024,
};

export class World {
  readonly clock: VirtualClock;
  readonly calendar: Calendar = { errorMs: 0 };
  readonly random: SeededRandom;
  readonly disk: SimulatedDisk;
  readonly network: FaultNetwork;
  readonly model: Model;
  readonly clients: readonly Client[];
  readonly trace: Trace;
  readonly #fault: Fault;
  readonly #broker: Pick<BrokerOptions, 'limits' | 'queueFullPolicy' | 'sharedStrategy'>;
  readonly #straight: MemoryNetwork;
  readonly #outgoingMax: number;
  /** Number of broker runs so far. It gives each run its own random seed. */
  #lives: number;
  #life: Life | null;
  /** A broker has started on the disk before. */
  #hasData = false;

  constructor(seed: number, trace: Trace, fault: Fault) {
    const random = new SeededRandom(seed);
    const clock = new VirtualClock();
    this.random = random;
    this.clock = clock;
    this.trace = trace;
    this.#fault = fault;
    this.#lives = 0;
    this.#life = null;
    this.disk = new SimulatedDisk({ random: new SeededRandom(random.uint32()), clock });
    this.disk.latencyMaxMs = random.pick([0, 1, 5, 30]);
    this.disk.onCrash = () => this.#died('in the middle of a call of the disk');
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
    });
    this.network = new FaultNetwork({
      clock,
      random: new SeededRandom(random.uint32()),
      splitChance: random.pick([0, 0.3]),
      delayMsMax: random.pick([0, 5, 40]),
    });
    this.#straight = new MemoryNetwork(clock.defer);
    this.clients = Array.from({ length: clientCount }, (_, i) => this.#client(`c${i}`));
    for (const network of [this.network, this.#straight]) {
      network.listen('broker', stream => {
        if (this.#life?.isReady)
          this.#life.accept(new EdgeStream(stream, this.model.watch(), clock.wallMs));
        else stream.destroy();
      });
    }
  }

  /** Whether the broker accepts clients. */
  get isReady(): boolean {
    return this.#life?.isReady ?? false;
  }

  /** There is a process, ready or not. */
  get isRunning(): boolean {
    return this.#life !== null;
  }

  /** The disk has room, and no failure or crash is planned. */
  get isDiskHealthy(): boolean {
    const { bytesMax, calls, failingCall, crashingCall } = this.disk;
    const isPlanned = (call: number): boolean => Number.isFinite(call) && call >= calls;
    return !Number.isFinite(bytesMax) && !isPlanned(failingCall) && !isPlanned(crashingCall);
  }

  /** Stops the ready broker in order; its process ends some time later. */
  stop(): void {
    const life = this.#life!;
    this.trace.add('stop');
    void life.stop().then(() => {
      if (this.#life !== life) return;
      // Releases the lock, as the end of a process does.
      this.disk.crash();
      this.#died('stopped');
    });
  }

  /** Starts the broker; it is ready some time later. */
  boot(): void {
    this.trace.add('boot');
    this.#lives += 1;
    const life = new Life({
      clock: this.clock,
      calendar: this.calendar,
      random: new SeededRandom(this.random.seed + this.#lives),
      disk: this.disk,
      broker: this.#broker,
      engineLimits,
      fault: this.#fault,
      onReady: () => {
        this.trace.add('ready');
        this.#hasData = true;
        this.model.ready();
      },
      onFailure: () => this.#failed(life),
      onRefused: error => {
        // A failing disk may keep the broker from starting; a full disk only the first time.
        const { code } = error as { code?: unknown };
        if (code !== 'io' && (code !== 'full' || this.#hasData))
          this.model.ledger.fail(`did not start: ${error}`);
        this.disk.crash();
        if (this.#life === life) this.#died(`start refused: ${code}`);
      },
    });
    this.#life = life;
  }

  /** Kills the broker's process. With `isPowerCut`, the disk also loses unsynced writes. */
  crash(isPowerCut: boolean): void {
    if (isPowerCut) this.disk.powerCut();
    else this.disk.crash();
    this.#died(isPowerCut ? 'power cut' : 'killed');
  }

  /** Ends everything: nothing is left that could run. */
  end(): void {
    for (const client of this.clients) client.cut();
    this.#life?.end();
    this.#life = null;
  }

  /** A client on a network without faults. */
  stranger(clientId: string): Client {
    return this.#client(clientId);
  }

  /** A connection without faults. */
  straight(): ReturnType<MemoryNetwork['connect']> {
    return this.#straight.connect('broker');
  }

  #client(clientId: string): Client {
    const { clock, trace } = this;
    const random = new SeededRandom(this.random.uint32());
    const outgoingMax = this.#outgoingMax;
    return new Client({ clientId, clock, random, outgoingMax, trace: what => trace.add(what) });
  }

  /** The engine has stopped for good: the broker must have, too. */
  #failed(life: Life): void {
    this.trace.add('failed');
    if (life.openStreams > 0) {
      this.model.ledger.fail('the disk failed, and connections are still open');
    }
    // What a failed sync left behind shows after the next power cut.
    this.disk.powerCut();
    this.#died('the disk failed');
  }

  #died(how: string): void {
    this.trace.add(`died: ${how}`);
    if (this.#life === null) return;
    this.#life.end();
    this.#life = null;
    this.model.crashed();
  }
}
