/** Starts and stops the parts of a broker in the right order. */
import type { Durability } from '../durable/durability.ts';
import type { HookRunner } from '../hooks/hook-runner.ts';
import type { CloseOptions } from '../options/broker-options.ts';
import type { ReaderTable } from '../reader/reader-table.ts';
import type { PendingWill } from '../session/will.ts';
import type { Limits } from '../settings/limits.ts';
import type { TimerWheel } from '../time/timer-wheel.ts';
import type { ConnectionTable } from './connection-table.ts';

/** `starting` lasts until the stored data is loaded. `closing` begins with `close` or a failure. */
export type BrokerPhase = 'starting' | 'running' | 'closing';

interface LifecycleContext {
  readonly limits: Limits;
  readonly wheel: TimerWheel;
  readonly hookRunner: HookRunner;
  readonly durability: Durability | null;
}

export class Lifecycle {
  readonly #context: LifecycleContext;
  readonly #connections: ConnectionTable;
  readonly #readers: ReaderTable;
  /** Set by the first {@link close}, or by {@link fail}. */
  #closing: Promise<void> | null = null;
  /** The stored data is loaded, or there is no engine. */
  #isReady: boolean;

  constructor(context: LifecycleContext, connections: ConnectionTable, readers: ReaderTable) {
    this.#context = context;
    this.#connections = connections;
    this.#readers = readers;
    this.#isReady = context.durability === null;
    context.wheel.start();
  }

  get phase(): BrokerPhase {
    if (this.#closing !== null) return 'closing';
    return this.#isReady ? 'running' : 'starting';
  }

  /** Loads the stored data. Rejects with `EngineError`. */
  async start(publishWill: (will: PendingWill) => void): Promise<void> {
    await this.#context.durability?.start(publishWill, () => this.#readers.restore());
    this.#isReady = true;
  }

  close(options: CloseOptions): Promise<void> {
    // Closing starts after this field is set, because an `onDisconnect` hook may call `close` too.
    this.#closing ??= Promise.resolve().then(() => this.#close(options));
    return this.#closing;
  }

  /** Stops at once after a storage failure: nothing can be acknowledged any more. */
  fail(onStopped: () => unknown): void {
    const { wheel, hookRunner } = this.#context;
    this.#closing ??= Promise.resolve();
    this.#connections.terminate();
    wheel.stop();
    hookRunner.stop();
    hookRunner.notify('onFailure', null, onStopped);
  }

  async #close(options: CloseOptions): Promise<void> {
    const { wheel, hookRunner, durability, limits } = this.#context;
    await this.#connections.close(options);
    wheel.stop();
    hookRunner.stop();
    this.#readers.close();
    await durability?.stop(limits.closeGraceMs);
  }
}
