/**
 * A headless Chromium for benchmarks. Playwright does not fit: it turns on the network inspector,
 * which copies and encodes each WebSocket message and so can cost more than the code under test.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { loadCore, pinned } from './pinning.ts';

/** The fields of DevTools results that this file reads. */
interface Result {
  readonly targetId: string;
  readonly sessionId: string;
  readonly metrics: readonly { name: string; value: number }[];
  readonly exceptionDetails?: { exception: { description: string } };
}

const flags = [
  ...['--headless', '--disable-gpu', '--disable-dev-shm-usage', '--no-first-run'],
  ...['--disable-background-networking', '--disable-component-update', '--disable-sync'],
  '--remote-debugging-pipe',
  // Chromium has no sandbox for root.
  ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
];

export class Chromium implements AsyncDisposable {
  readonly #profile: string = mkdtempSync(join(tmpdir(), 'godwit-chromium-'));
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;
  readonly #calls: Map<number, PromiseWithResolvers<Result>> = new Map();

  constructor() {
    const [command, ...args] = pinned(loadCore, ['chromium', ...flags]);
    this.#child = spawn(command, [...args, `--user-data-dir=${this.#profile}`], {
      stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'],
    });
    this.#closed = once(this.#child, 'close').finally(() => {
      for (const call of this.#calls.values()) call.reject(new Error('chromium has ended'));
    });
    let rest = '';
    (this.#child.stdio[4] as Readable).setEncoding('utf8').on('data', (text: string) => {
      const messages = (rest + text).split('\0');
      rest = messages.pop()!;
      for (const message of messages) {
        const { id, error, result } = JSON.parse(message);
        if (error) this.#calls.get(id)?.reject(new Error(error.message));
        else this.#calls.get(id)?.resolve(result);
      }
    });
  }

  /**
   * Evaluates `prepare` and then `work` in a new page. Either may yield a promise.
   * @returns the processor time that the page's process spent on `work`, in microseconds
   */
  async measure(prepare: string, work: string): Promise<number> {
    const { targetId } = await this.#call('Target.createTarget', { url: 'about:blank' });
    const { sessionId } = await this.#call('Target.attachToTarget', { targetId, flatten: true });
    await this.#call('Performance.enable', {}, sessionId);
    const secondsAfter = async (expression: string): Promise<number> => {
      const params = { expression, awaitPromise: true };
      const { exceptionDetails } = await this.#call('Runtime.evaluate', params, sessionId);
      if (exceptionDetails) throw new Error(exceptionDetails.exception.description);
      const { metrics } = await this.#call('Performance.getMetrics', {}, sessionId);
      return metrics.find(({ name }) => name === 'ProcessTime')!.value;
    };
    const before = await secondsAfter(prepare);
    const after = await secondsAfter(work);
    await this.#call('Target.closeTarget', { targetId });
    return (after - before) * 1e6;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill();
    await this.#closed;
    rmSync(this.#profile, { recursive: true, maxRetries: 5 });
  }

  #call(method: string, params: object, sessionId?: string): Promise<Result> {
    const id = this.#calls.size + 1;
    const call = Promise.withResolvers<Result>();
    this.#calls.set(id, call);
    (this.#child.stdio[3] as Writable).write(
      `${JSON.stringify({ id, method, params, sessionId })}\0`,
    );
    return call.promise;
  }
}
