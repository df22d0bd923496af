/** A broker that was started from a shell, with everything that it has printed. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import type { Shell } from './shell.ts';

export class RunningBroker implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;
  #hasEnded: boolean = false;
  #output: string = '';

  constructor({ folder, env }: Shell, [command, ...args]: readonly string[]) {
    // Its own process group lets a signal reach the broker below npm.
    const child = spawn(command, args, { cwd: folder, env, detached: true });
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', text => {
        this.#output += text;
        child.emit('output');
      });
    }
    this.#child = child;
    this.#ended = once(child, 'close').then(() => {
      this.#hasEnded = true;
    });
  }

  /** Waits until the output matches `pattern`. Resolves to the first group. */
  async printed(pattern: RegExp): Promise<string> {
    const signal = AbortSignal.timeout(600_000);
    for (;;) {
      const found = pattern.exec(this.#output);
      if (found !== null) return found[1];
      if (this.#hasEnded) throw new Error(`ended without ${pattern}:\n${this.#output}`);
      await Promise.race([once(this.#child, 'output', { signal }), this.#ended]);
    }
  }

  url(): Promise<string> {
    return this.printed(/listening on (\S+)\n/);
  }

  signal(name: NodeJS.Signals): void {
    if (!this.#hasEnded) process.kill(-this.#child.pid!, name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.signal('SIGKILL');
    await this.#ended;
  }
}
