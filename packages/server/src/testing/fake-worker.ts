/** Takes the place of `Worker`, so that a test can play a thread, or run its code in virtual time. */
import { EventEmitter } from 'node:events';
import { registerHooks } from 'node:module';
import threads, { type MessagePort, type WorkerOptions } from 'node:worker_threads';
import type { Clock } from '@godwit/runtime';
import type { Fixture } from '@godwit/testkit/fixture';
import type { Json } from './call-api.ts';
import { replaceBuiltin } from './replace-builtin.ts';

/** The modules that read their thread's globals. Each fake thread loads its own instances. */
const ownModule = /\/(thread-node|door-thread)\.ts$/;

export class FakeWorker extends EventEmitter {
  /** The replaced exports of the threads that are loading, by thread and then by module. */
  static readonly loading: Map<string, Record<string, object>> = new Map();
  static #loads = 0;
  readonly name: string;
  readonly data: Json;
  /** The thread's end of the channel. */
  readonly port: MessagePort;
  hasEnded = false;
  /** Messages wait for this promise, because a loading thread has no listener yet. */
  #loaded: Promise<unknown> = Promise.resolve();

  /** Until the fixture closes, `new Worker` makes a fake. @returns the growing list of fakes */
  static install(fixture: Fixture, onStart: (worker: FakeWorker) => unknown): FakeWorker[] {
    const workers: FakeWorker[] = [];
    class Worker extends FakeWorker {
      constructor(_: unknown, options: WorkerOptions) {
        super(options);
        workers.push(this);
        onStart(this);
      }
    }
    replaceBuiltin(fixture, threads, { Worker });
    return workers;
  }

  constructor({ name = '', workerData }: WorkerOptions) {
    super();
    const postMessage = (message: unknown): void => this.#deliver(this, message);
    this.name = name;
    this.data = structuredClone(workerData);
    this.port = Object.assign(new EventEmitter(), { postMessage }) as unknown as MessagePort;
  }

  postMessage(message: unknown): void {
    this.#deliver(this.port, message);
  }

  /** Ends the messages. Unlike a real thread, a fake keeps its timers and sockets. */
  async terminate(): Promise<void> {
    this.hasEnded = true;
    this.emit('exit', 1);
  }

  /** Runs a worker module of `cluster/threads` on the test's thread, with `clock` and without NATS. */
  load(entry: string, clock: Clock, connect: () => object): Promise<unknown> {
    FakeWorker.#loads += 1;
    const query = `?thread=${FakeWorker.#loads}`;
    const replaced: Record<string, object> = {
      'node:worker_threads': { parentPort: this.port, workerData: this.data },
      '@godwit/runtime': { systemClock: clock },
      '@godwit/transport-linux': { dedicateThread() {} },
      '@godwit/cluster-nats': { NatsLogs: new Proxy(Object, { construct: connect }) },
    };
    FakeWorker.loading.set(query, replaced);
    const hooks = registerHooks({
      resolve(name, context, next) {
        const found = next(name, context);
        if (!context.parentURL?.endsWith(query)) return found;
        if (ownModule.test(name)) return { ...found, url: found.url + query };
        if (!(name in replaced)) return found;
        const source = `export * from "${found.url}";
          import { FakeWorker } from "${import.meta.url}";
          export const { ${Object.keys(replaced[name]).join()} } = FakeWorker.loading.get("${query}")["${name}"];`;
        return { url: `data:text/javascript,${encodeURIComponent(source)}` };
      },
    });
    const { href } = new URL(`../cluster/threads/${entry}.ts${query}`, import.meta.url);
    this.#loaded = import(href).finally(() => {
      hooks.deregister();
      FakeWorker.loading.delete(query);
    });
    return this.#loaded;
  }

  #deliver(to: { emit(event: 'message', value: unknown): unknown }, message: unknown): void {
    const copy = structuredClone(message);
    void this.#loaded.then(() => this.hasEnded || to.emit('message', copy));
  }
}
