/** One simulated machine: a disk, and the broker processes that run on it one after another. */
import type { Mesh } from '@godwit/broker';
import type { Clock } from '@godwit/runtime';
import type { ListenerConfig } from '@godwit/server';
import type { Disk, LocalLimits } from '@godwit/storage-local';
import type { SimulatedDisk } from '@godwit/storage-local/internal/simulated-disk';
import { SeededRandom } from '@godwit/testkit';
import type { ByteStream } from '@godwit/transport';
import type { Model } from '../model/model.ts';
import { EdgeStream } from './edge-stream.ts';
import { Life, type LifeOptions } from './life.ts';
import { leaseCheckMs } from './log-servers.ts';
import type { SharedStorage } from './shared-storage.ts';

export interface MachineOptions
  extends Pick<
    LifeOptions,
    | 'name'
    | 'clock'
    | 'calendar'
    | 'config'
    | 'remote'
    | 'hooks'
    | 'hasAlarms'
    | 'startsSlowly'
    | 'fault'
    | 'mesh'
  > {
  readonly disk: SimulatedDisk;
  /** With shared storage, each process runs on another machine, and brings its own disk. */
  readonly shared: SharedStorage | null;
  readonly engineLimits: () => Partial<LocalLimits>;
  readonly model: Model;
  /** Gives each process its own random numbers. */
  readonly nextSeed: () => number;
  /** Whether the client's session belongs to this machine. */
  readonly isHomeOf: (clientId: string) => boolean;
  readonly trace: (line: string) => void;
}

export class Machine {
  disk!: SimulatedDisk;
  readonly trace: (line: string) => void;
  readonly #options: MachineOptions;
  #life: Life | null = null;
  /** A broker has started on the disk before. */
  #hasData = false;
  /** The readers of the last process that became ready. They name the flows that the disk knows. */
  #readers: { readonly names: readonly string[] } | null = null;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.trace = options.trace;
    this.useDisk(options.disk);
  }

  get name(): string {
    return this.#options.name;
  }

  /** The running process, if it accepts clients. */
  get life(): Life | null {
    return this.isReady ? this.#life : null;
  }

  /** Replaces the disk of a stopped machine. */
  useDisk(disk: SimulatedDisk): void {
    this.disk = disk;
    disk.onCrash = () => this.#died('in the middle of a call of the disk');
  }

  /** Whether the broker accepts clients. */
  get isReady(): boolean {
    return this.#life?.isReady ?? false;
  }

  /** There is a process, ready or not. */
  get isRunning(): boolean {
    return this.#life !== null;
  }

  get hasRoom(): boolean {
    return !Number.isFinite(this.disk.bytesMax);
  }

  /** The broker is ready, the disk has room, and no failure or crash is planned. */
  get isHealthy(): boolean {
    const { calls, failingCall, crashingCall } = this.disk;
    const isPlanned = (call: number): boolean => Number.isFinite(call) && call >= calls;
    return this.isReady && this.hasRoom && !isPlanned(failingCall) && !isPlanned(crashingCall);
  }

  get mesh(): Mesh | undefined {
    return this.#life?.mesh;
  }

  acceptClient(stream: ByteStream, listener: Partial<ListenerConfig>): void {
    const { model, clock, shared } = this.#options;
    if (shared !== null) reportCloseLate(stream, clock);
    if (this.#life?.isReady)
      this.#life.accept(new EdgeStream(stream, model.watch(), clock.wallMs), listener);
    else stream.destroy();
  }

  acceptPeer(stream: ByteStream): void {
    if (this.#life?.acceptsPeers) this.#life.acceptPeer(stream);
    else stream.destroy();
  }

  /** Stops the ready broker in order; its process ends some time later. */
  stop(): void {
    const life = this.#life!;
    this.trace('stop');
    void life.stop().then(async () => {
      if (this.#life === life) await this.#options.shared?.release();
      if (this.#life !== life) return;
      // Releases the lock, as the end of a process does.
      this.disk.crash();
      this.#died('stopped');
    });
  }

  /**
   * Starts the broker; it is ready some time later.
   * @param mayPreload a cluster's standby loads its copy before it takes over, which may fail
   */
  boot(mayPreload = true): void {
    const { model, nextSeed, isHomeOf } = this.#options;
    this.trace('boot');
    const life = new Life({
      ...this.#options,
      random: new SeededRandom(nextSeed()),
      disk: this.#options.shared === null ? this.disk : this.#takeOver(mayPreload),
      engine: this.#engineOptions(),
      onRecovered: () => {
        this.#hasData = true;
        model.ready(isHomeOf);
      },
      onReady: () => {
        this.#readers = life.server.broker.readers;
        this.trace('ready');
      },
      onFailure: () => this.#failed(life),
      onRefused: error => {
        // A failing disk may keep the broker from starting; a full one only if something is new.
        const { cause, code = (cause as { code?: unknown })?.code } = error as Error & {
          code?: unknown;
        };
        const flow = /the new flow "(\w+)"/.exec(`${error}`)?.[1];
        const isNew =
          !this.#hasData || (flow !== undefined && !this.#readers?.names.includes(flow));
        if (code !== 'io' && (code !== 'full' || !isNew)) {
          model.ledger.fail(`did not start: ${error}`);
        }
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

  /** Forgets the process, which goes on running. For the model of the script's clients it has died. */
  abandon(): void {
    this.#life!.dropObserved();
    this.#life = null;
    this.#options.model.crashed(this.#options.isHomeOf);
  }

  /** Ends the process. The model learns only of the connections whose sessions have left it. */
  end(): void {
    // A client whose session has moved may still be connected here, if its output is blocked.
    this.#life?.closeOthers(this.#options.isHomeOf);
    this.#options.shared?.kill();
    this.#life?.end();
    this.#life = null;
  }

  #engineOptions(): LifeOptions['engine'] {
    const { config, engineLimits, shared } = this.#options;
    const { bytesMax, cacheBytesMax, syncIntervalMs = 0, autosaveSeconds = 0 } = config().storage;
    const paceMs = shared === null ? 4 : 20;
    return {
      limits: { ...engineLimits(), entryBytesMax: 4096, acceptBytesMax: bytesMax, cacheBytesMax },
      syncIntervalMs,
      autosaveMs: 1000 * autosaveSeconds,
      paceMs: syncIntervalMs > 0 ? paceMs : 0,
    };
  }

  async #takeOver(mayPreload: boolean): Promise<Disk> {
    const logs = this.#options.shared!;
    const early = mayPreload ? logs.preload() : null;
    if (early !== null) this.trace('preload');
    const { disk, files } = early ?? (await logs.takeOver());
    this.useDisk(files);
    return disk;
  }

  /** The engine has stopped for good: the broker must have, too. */
  #failed(life: Life): void {
    this.trace('failed');
    if (life.openStreams > 0) {
      this.#options.model.ledger.fail('the disk failed, and connections are still open');
    }
    if (life !== this.#life) {
      life.end();
      return;
    }
    // What a failed sync left behind shows after the next power cut.
    this.disk.powerCut();
    this.#died('the disk failed');
  }

  #died(how: string): void {
    this.trace(`died: ${how}`);
    if (this.#life === null) return;
    this.end();
    this.#options.model.crashed(this.#options.isHomeOf);
  }
}

/**
 * A cluster's home holds a CONNECT back while it checks its lease, and handles it before a close
 * that came meanwhile. The model observes the stream in front of that, and must see the same order.
 */
function reportCloseLate(stream: ByteStream, clock: Clock): void {
  const open = stream.open.bind(stream);
  stream.open = handlers =>
    open({
      ...handlers,
      onClose: error => clock.after(leaseCheckMs, () => handlers.onClose(error)),
    });
}
