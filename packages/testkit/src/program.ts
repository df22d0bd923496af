/**
 * Runs a program for a test, keeps its output, and kills it at a deadline or when the test's process
 * ends. Node only. Entry `@godwit/testkit/program`.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { createInterface } from 'node:readline';

/** A deadline only catches a hang, so it is far longer than any wait on a busy machine. */
const timeoutMs = 300_000;
/** Characters kept of each output. The oldest half is dropped beyond that. */
const keptLengthMax = 32 * 1024 ** 2;

const running = new Set<Program>();
process.once('exit', () => {
  for (const program of running) program.kill('SIGKILL');
});

export interface ProgramOptions {
  /** Added to this process's variables. The value `undefined` removes a variable. */
  readonly env?: NodeJS.ProcessEnv | undefined;
  readonly cwd?: string | undefined;
  /** Sees each line of standard output first, and consumes it by returning true. */
  readonly onLine?: ((line: string) => boolean) | undefined;
  /** Time after which the program is killed; 0: never. Default: 20 minutes. */
  readonly lifeMs?: number;
  /** Starts a process group, so that a signal also reaches the program's children. */
  readonly isGroup?: boolean;
}

export interface Outcome {
  /** Null if a signal ended the program. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export class Program implements AsyncDisposable {
  readonly process: ChildProcessWithoutNullStreams;
  /** Resolves when the program has exited or could not start. */
  readonly outcome: Promise<Outcome>;
  /** Like {@link outcome}, with an error that describes the exit. */
  readonly ended: Promise<Error>;
  readonly #isGroup: boolean;
  readonly #text = { stdout: '', stderr: '', both: '' };
  readonly #lines: string[] = [];
  readonly #changes = new EventEmitter().setMaxListeners(0);

  /** Starts a program with line-buffered output; it would otherwise buffer whole blocks. */
  static writingLines(
    command: string,
    args: readonly string[],
    onLine?: ProgramOptions['onLine'],
  ): Program {
    return new Program('stdbuf', ['-oL', command, ...args], { onLine });
  }

  constructor(command: string, args: readonly string[], options: ProgramOptions = {}) {
    const { env, cwd, onLine, lifeMs = 4 * timeoutMs, isGroup = false } = options;
    const child = spawn(command, args, {
      env: { ...process.env, ...env },
      cwd,
      detached: isGroup,
      signal: lifeMs === 0 ? undefined : AbortSignal.timeout(lifeMs),
      killSignal: 'SIGKILL',
    });
    this.process = child;
    this.#isGroup = isGroup;
    running.add(this);
    // A program may exit without reading its input; the outcome says enough.
    child.stdin.on('error', () => {});
    child.on('error', ({ message }) => this.#add('stderr', message));
    createInterface({ input: child.stdout }).on('line', line => {
      if (!onLine?.(line)) this.#lines.push(line);
    });
    for (const name of ['stdout', 'stderr'] as const) {
      child[name].setEncoding('utf8').on('data', text => this.#add(name, text));
    }
    this.outcome = new Promise(resolve => {
      child.once('close', code => {
        running.delete(this);
        this.#changes.emit('change');
        resolve({ code, stdout: this.#text.stdout, stderr: this.#text.stderr });
      });
    });
    this.ended = this.outcome.then(({ code, stderr }) => {
      const end = code ?? child.signalCode;
      return new Error(`${command} ${args.join(' ')}: ended (${end})\n${stderr}`);
    });
  }

  /** Standard output and standard error so far, in the order of their arrival. */
  get output(): string {
    return this.#text.both;
  }

  get isRunning(): boolean {
    return running.has(this);
  }

  /** Waits for a line of standard output that matches. The lines before it are forgotten. */
  line(pattern: RegExp): Promise<string> {
    return this.#when(pattern, () => {
      const at = this.#lines.findIndex(line => pattern.test(line));
      const passed = this.#lines.splice(0, at === -1 ? this.#lines.length : at + 1);
      return at === -1 ? undefined : passed[at];
    });
  }

  /** Waits until {@link output} matches. @returns the first group, or else the whole match */
  async says(pattern: RegExp): Promise<string> {
    const found = await this.#when(pattern, () => pattern.exec(this.output) ?? undefined);
    return found[1] ?? found[0];
  }

  /** Writes to standard input. */
  write(content: string | Uint8Array): void {
    this.process.stdin.write(content);
  }

  /** Writes the rest of standard input. */
  input(content: string | Uint8Array): this {
    this.process.stdin.end(content);
    return this;
  }

  /**
   * Ends standard input and waits for the program's end.
   * @returns its standard output
   * @throws Error unless it exits with 0
   */
  async finish(): Promise<string> {
    this.process.stdin.end();
    const { code, stdout } = await this.outcome;
    if (code !== 0) throw await this.ended;
    return stdout;
  }

  /** Sends `signal` if the program still runs. */
  kill(signal: NodeJS.Signals): void {
    if (!this.#isGroup) this.process.kill(signal);
    else if (this.isRunning) process.kill(-this.process.pid!, signal);
  }

  /** Freezes the program. @returns a function that lets it continue */
  freeze(): () => void {
    this.kill('SIGSTOP');
    return () => this.kill('SIGCONT');
  }

  /** Sends `signal` and waits for the program's end. */
  async stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    this.kill(signal);
    await this.outcome;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #add(name: 'stdout' | 'stderr', text: string): void {
    for (const key of [name, 'both'] as const) {
      const kept = this.#text[key] + text;
      this.#text[key] = kept.length > keptLengthMax ? kept.slice(keptLengthMax / 2) : kept;
    }
    this.#changes.emit('change');
  }

  async #when<T>(pattern: RegExp, find: () => T | undefined): Promise<T> {
    const signal = AbortSignal.timeout(timeoutMs);
    for (;;) {
      const found = find();
      if (found !== undefined) return found;
      if (!this.isRunning || signal.aborted) {
        const what = `${this.process.spawnargs.join(' ')} ${this.isRunning ? 'hangs' : 'ended'}`;
        throw new Error(`${what} without ${pattern}:\n${this.output.slice(-10_000)}`);
      }
      await once(this.#changes, 'change', { signal }).catch(() => {});
    }
  }
}

/** Runs a program to its end, with `input` on its standard input. Like {@link Program.finish}. */
export function run(
  command: string,
  args: readonly string[],
  input: string | Uint8Array = '',
): Promise<string> {
  return new Program(command, args).input(input).finish();
}
