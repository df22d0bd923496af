/** A worker thread whose methods the main thread calls. */
import { extname } from 'node:path';
import { Worker } from 'node:worker_threads';
import { startMeasured } from '@godwit/runtime/memory';
import { PortCalls } from '@godwit/runtime/port-calls';

export class Thread<T> extends PortCalls<T> {
  /** Resolves with the cause when the thread has ended and its sockets are closed. */
  readonly ended: Promise<Error>;
  readonly #worker: Worker;

  /** @param module the URL of the thread's entry, without its extension */
  constructor(module: URL, name: string, workerData: object, local: object) {
    // `.ts` among the sources, `.js` in the built package.
    const entry = module.href + extname(import.meta.filename);
    // Loaded through an import, because a worker from a file fails under `node --input-type`.
    const worker = startMeasured(
      () => new Worker(`import(${JSON.stringify(entry)})`, { eval: true, name, workerData }),
    );
    super(worker, local);
    this.#worker = worker;
    let cause: string | undefined;
    worker.on('error', (error: Error) => {
      cause = error?.stack ?? String(error);
    });
    this.ended = new Promise(resolve => {
      worker.on('exit', code => {
        const error = new Error(`the thread ${name} has ended: ${cause ?? `exit code ${code}`}`);
        this.fail(error);
        resolve(error);
      });
    });
  }

  async terminate(): Promise<void> {
    await this.#worker.terminate();
  }
}
