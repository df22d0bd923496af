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
 * waits until then.
 */
export type TakeoverRule = 'admission' | 'lease' | 'outlast';

export class SimulatedNode {
  /** Null until the node has taken over. */
  broker: Broker | null = null;
  /** The broker has noticed that it is not the home any more. */
  hasEnded = false;
  readonly #clock: Clock;
  readonly #random: SeededRandom;
  readonly #logs: Logs;
  #copy: DiskCopy;
  #cut: PromiseWithResolvers<void> | null = null;
  #suspendedAtMs: number | null = null;

  constructor(servers: MemoryLogs, clock: Clock, random: SeededRandom) {
    this.#clock = clock;
    this.#random = random;
    this.#logs = servers.connect({
      travel: () => sleep(clock, random.int(0, 2)).then(() => this.#cut?.promise),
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
  async takeOver(without: TakeoverRule | undefined): Promise<void> {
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
    } catch (error) {
      this.#recover(error);
    }
  }

  #recover(error: unknown): void {
    if (error instanceof StaleCopyError) this.#copy = this.#newCopy();
    else if (!(error instanceof EngineError) || error.code === 'corrupt') throw error;
  }

  #newCopy(): DiskCopy {
    const files = new SimulatedDisk({ clock: this.#clock, random: this.#random });
    return new DiskCopy(files, this.#logs, this.#clock);
  }
}
