/**
 * Runs simulations on a thread of their own. On the test runner's thread they take up to five times
 * as long, because the runner tracks every promise and earlier simulations leave memory behind.
 */
import { on, once } from 'node:events';
import { parentPort, Worker } from 'node:worker_threads';
import { featureMutants } from '../src/mutants/feature-mutants.ts';
import { mutants } from '../src/mutants/mutants.ts';
import { simulate } from '../src/simulate.ts';

/** The options of one simulation, as the test sends them to the simulator's thread. */
type Run = Pick<Parameters<typeof simulate>[0], 'seed' | 'steps' | 'homes' | 'switches'> & {
  /** The name of a fault to inject. The fault itself is code, which cannot go to another thread. */
  readonly mutant?: string;
};

export class SimulatorThread implements AsyncDisposable {
  readonly #worker = new Worker(import.meta.filename);

  /**
   * Runs one simulation. Wait for its result before you start the next.
   * @returns the faults that the simulation's checks have found
   */
  async faultsOf(run: Run): Promise<readonly string[]> {
    this.#worker.postMessage(run);
    const [faults] = await once(this.#worker, 'message');
    return faults;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.terminate();
  }
}

if (parentPort !== null) {
  for await (const [run] of on(parentPort, 'message')) {
    const { mutant = '', ...options }: Run = run;
    const fault = mutants[mutant] ?? featureMutants[mutant]?.fault;
    parentPort.postMessage((await simulate({ ...options, fault })).faults);
  }
}
