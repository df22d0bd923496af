/** One simulated broker process, from start to exit. None of its work runs after the exit. */
import { Broker, type BrokerOptions, type Mesh, type MeshOptions } from '@godwit/broker';
import type { Clock } from '@godwit/runtime';
import type { Engine } from '@godwit/storage';
import { DataDirectory, type Disk, LocalEngine, type LocalLimits } from '@godwit/storage-local';
import type { SeededRandom } from '@godwit/testkit';
import type { ByteStream } from '@godwit/transport';
import { EdgeStream } from './edge-stream.ts';
import { type Calendar, LifeClock } from './life-clock.ts';

/** Deliberate faults, as wrappers around the broker's disk, engine and streams. */
export interface Fault {
  disk?(disk: Disk): Disk;
  engine?(engine: Engine): Engine;
  /** Wraps the stream between the broker and the model's observation point. */
  stream?(stream: ByteStream): ByteStream;
  /** Wraps a stream to another home. */
  link?(stream: ByteStream): ByteStream;
}

export interface LifeOptions {
  readonly clock: Clock;
  readonly calendar: Calendar;
  readonly random: SeededRandom;
  readonly disk: Disk;
  readonly broker: Pick<
    BrokerOptions,
    'hooks' | 'limits' | 'queueFullPolicy' | 'sharedStrategy' | 'streams' | 'queues'
  >;
  readonly engineLimits: Partial<LocalLimits>;
  readonly fault: Fault;
  /** Makes the broker one of several homes. It gets the process's own clock. */
  readonly mesh?: (clock: Clock) => MeshOptions | undefined;
  readonly onReady: () => void;
  /** Called when the disk has failed. The broker must have stopped by then. */
  readonly onFailure: () => void;
  /** Called when the broker fails to start. */
  readonly onRefused: (error: unknown) => void;
}

export class Life {
  isReady: boolean;
  readonly #clock: LifeClock;
  readonly #options: LifeOptions;
  readonly #streams: Set<EdgeStream>;
  readonly #links: EdgeStream[] = [];
  #broker: Broker | null;
  #isOver: boolean;

  constructor(options: LifeOptions) {
    this.isReady = false;
    this.#clock = new LifeClock(options.clock, options.calendar);
    this.#options = options;
    this.#streams = new Set();
    this.#broker = null;
    this.#isOver = false;
    this.#start().catch(error => {
      if (!this.#isOver) options.onRefused(error);
    });
  }

  /** Connections that the broker has not closed. */
  get openStreams(): number {
    return [...this.#streams].filter(({ isClosed }) => !isClosed).length;
  }

  get broker(): Broker | null {
    return this.#broker;
  }

  get mesh(): Mesh | undefined {
    return this.#broker?.mesh;
  }

  acceptPeer(stream: ByteStream): void {
    this.mesh!.accept(this.#link(stream));
  }

  /** Serves a client. */
  accept(stream: EdgeStream): void {
    const { fault } = this.#options;
    this.#streams.add(stream);
    this.#broker!.accept(fault.stream?.(stream) ?? stream);
  }

  /** Stops the broker in order. */
  stop(): Promise<void> {
    this.isReady = false;
    return this.#broker!.close();
  }

  /** Closes the connections of the clients that `isKept` rejects, in view of the model. */
  closeOthers(isKept: (clientId: string) => boolean): void {
    for (const stream of this.#streams) {
      if (stream.clientId !== null && !isKept(stream.clientId)) stream.destroy();
    }
  }

  /** Ends the simulated process. */
  end(): void {
    this.#isOver = true;
    this.isReady = false;
    this.#clock.end();
    for (const stream of [...this.#streams, ...this.#links]) stream.kill();
  }

  /** Ties a stream to another home to this process. */
  #link(stream: ByteStream): ByteStream {
    const link = new EdgeStream(stream, null, this.#clock.wallMs);
    this.#links.push(link);
    if (this.#isOver) link.kill();
    return this.#options.fault.link?.(link) ?? link;
  }

  async #start(): Promise<void> {
    const { disk, random, broker, engineLimits, fault, onReady, onFailure } = this.#options;
    const clock = this.#clock;
    const data = await DataDirectory.open(fault.disk?.(disk) ?? disk);
    const local = new LocalEngine({ clock, data, random, limits: engineLimits });
    const engine = fault.engine?.(local) ?? local;
    const mesh = this.#options.mesh?.(clock);
    this.#broker = new Broker({
      ...broker,
      ...(mesh && { mesh: { ...mesh, dial: async home => this.#link(await mesh.dial(home)) } }),
      clock,
      random,
      engine,
      // A run follows from its seed, not from the machine.
      memoryBytes: () => 0,
      // Without this hook, each packet that a failing disk interrupts prints a process warning.
      hooks: broker.hooks ?? { onProtocolError: () => {} },
      onFailure: () => {
        if (!this.#isOver) onFailure();
      },
    });
    await this.#broker.start();
    if (this.#isOver) return;
    this.isReady = true;
    onReady();
  }
}
