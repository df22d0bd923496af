/** A cluster node in the takeover simulation: a real broker and engine on a replicated disk. */
import { Broker } from '@godwit/broker';
import { type Clock, sleep } from '@godwit/runtime';
import { EngineError } from '@godwit/storage';
import { DataDirectory, LocalEngine } from '@godwit/storage-local';
import type { MemoryLogs } from '@godwit/storage-local/memory-logs';
import {
  DiskCopy,
  emptyHome,
  HomeLease,
  type Logs,
  readHome,
  StaleCopyError,
} from '@godwit/storage-local/replicated';
import { SimulatedDisk } from '@godwit/storage-local/simulated-disk';
import type { SeededRandom } from '@godwit/testkit';

/**
 * The rules that make a replaced home harmless. `admission`: a client is let in only after a new
 * home record. `lease`: a home reads nothing while its last record is old. `outlast`: the next home
 * waits until then. Two more keep the cluster running. `replicas`: a reader that meets a hole asks
 * the other replicas. `pacing`: records are sized by the speed of the link.
 */
export type TakeoverRule = 'admission' | 'lease' | 'outlast' | 'replicas' | 'pacing';

export class SimulatedNode {
  /** Null until the node has taken over. */
  broker: Broker | null = null;
  /** The broker has noticed that it is not the home any more. */
  hasEnded = false;
  readonly #clock: Clock;
  readonly #random: SeededRandom;
  /** The speed of the node's link to the log servers, which all its requests share. */
  bytesPerMs: number = Number.POSITIVE_INFINITY;
  /** Null until the node has taken over. */
  lease: HomeLease | null = null;
  readonly #logs: Logs;
  readonly #without: TakeoverRule | undefined;
  /** The time at which the link has sent all that it was given. */
  #idleAtMs = 0;
  #copy: DiskCopy;
  #cut: PromiseWithResolvers<void> | null = null;
  #suspendedAtMs: number | null = null;

  constructor(
    servers: MemoryLogs,
    clock: Clock,
    random: SeededRandom,
    without: TakeoverRule | undefined,
  ) {
    this.#without = without;
    this.#clock = clock;
    this.#random = random;
    this.#logs = servers.connect({
      pick: count => (without === 'replicas' ? 0 : random.int(0, count - 1)),
      travel: (bytes = 0) =>
        sleep(clock, this.#transitMs(bytes) + random.int(0, 2)).then(() => this.#cut?.promise),
      lag: () => (random.chance(0.2) ? random.int(1, 3) : 0),
    });
    this.#copy = this.#newCopy();
  }

  /**
   * Holds the node's requests to the log servers, and their answers, until `reconnect`.
   * @param isSuspended the lease's clock stops too, as in a paused virtual machine
   */
  cut(isSuspended: boolean): void {
    this.#cut = Promise.withResolvers();
    if (isSuspended) this.#suspendedAtMs = this.#clock.monotonicMs();
  }

  reconnect(): void {
    this.#cut?.resolve();
  }

  async follow(): Promise<void> {
    const seen = await readHome(this.#logs.home, this.#clock);
    if (seen !== null) await this.#copy.catchUp(seen.record).catch(error => this.#recover(error));
  }

  /** Takes over, whether or not the home is well. It gives up when another node gets in the way. */
  async takeOver(): Promise<void> {
    const without = this.#without;
    const clock = this.#clock;
    const random = this.#random;
    const leaseClock = { ...clock, monotonicMs: () => this.#suspendedAtMs ?? clock.monotonicMs() };
    try {
      const seen = (await readHome(this.#logs.home, clock)) ?? emptyHome('simulated');
      const lease = await HomeLease.claim(this.#logs.home, leaseClock, seen, {});
      if (without === 'outlast') lease.outlastPrevious = async () => {};
      const disk = await this.#copy.takeOver(lease);
      this.#copy = this.#newCopy();
      if (without === 'lease') disk.isCurrent = () => true;
      if (without === 'admission')
        disk.confirm = async () => (lease.isCurrent() ? undefined : lease.confirm());
      const data = await DataDirectory.open(disk);
      const engine = new LocalEngine({ clock, random, data, limits: { segmentBytes: 8192 } });
      const onFailure = (): void => {
        this.hasEnded = true;
      };
      const broker = new Broker({ clock, random, engine, ack: 'quorum', onFailure });
      await broker.start();
      this.hasEnded = false;
      this.broker = broker;
      this.lease = lease;
    } catch (error) {
      this.#recover(error);
    }
  }

  /** A request waits behind all bytes that the node has sent before it. */
  #transitMs(bytes: number): number {
    const nowMs = this.#clock.monotonicMs();
    this.#idleAtMs = Math.max(nowMs, this.#idleAtMs) + bytes / this.bytesPerMs;
    return Math.floor(this.#idleAtMs - nowMs);
  }

  #recover(error: unknown): void {
    if (error instanceof StaleCopyError) this.#copy = this.#newCopy();
    else if (!(error instanceof EngineError) || error.code === 'corrupt') throw error;
  }

  #newCopy(): DiskCopy {
    const files = new SimulatedDisk({ clock: this.#clock, random: this.#random });
    // On a clock that stands still, every append seems to take no time.
    const clock =
      this.#without === 'pacing' ? { ...this.#clock, monotonicMs: () => 0 } : this.#clock;
    return new DiskCopy(files, this.#logs, clock);
  }
}
