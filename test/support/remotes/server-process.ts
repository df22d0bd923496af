/** A server that a test starts, freezes, kills and starts again with the same data. */
import { type ChildProcess, type SpawnOptions, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '@godwit/runtime';
import { freePort } from '@godwit/testkit/free-port';

const folders: string[] = [];
const running = new Set<ServerProcess>();
const givenPorts = new Set<number>();

process.once('exit', () => {
  for (const server of running) server.signal('SIGKILL');
  for (const folder of folders) rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});

/** Returns a new folder that is deleted when the test process ends. */
export function scratchFolder(): string {
  folders.push(mkdtempSync(join(tmpdir(), 'godwit-remote-')));
  return folders.at(-1)!;
}

/**
 * Returns a free port below the range that the system hands out, so that no other socket takes
 * it while its server is down.
 */
export async function stablePort(): Promise<number> {
  for (;;) {
    const port = 12_000 + ((await freePort()) % 18_000);
    if (givenPorts.has(port)) continue;
    givenPorts.add(port);
    const server = createServer().listen(port, '127.0.0.1');
    const isFree = await once(server, 'listening').then(
      () => true,
      () => false,
    );
    await new Promise(resolve => server.close(resolve));
    if (isFree) return port;
  }
}

/** Repeats `attempt` until it no longer throws. After `withinMs`, throws its last error. */
export async function eventually<T>(attempt: () => T | Promise<T>, withinMs = 180_000): Promise<T> {
  const deadline = systemClock.monotonicMs() + withinMs;
  for (let pauseMs = 10; ; pauseMs = Math.min(2 * pauseMs, 250)) {
    try {
      return await attempt();
    } catch (error) {
      if (systemClock.monotonicMs() > deadline) throw error;
    }
    await new Promise<void>(resolve => systemClock.after(pauseMs, resolve));
  }
}

/** Rejects unless the port accepts a connection. */
export async function accepts(port: number): Promise<void> {
  const socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  socket.destroy();
}

export class ServerProcess {
  /** The end of what the server has printed. */
  output = '';
  readonly #command: readonly string[];
  readonly #probe: () => Promise<unknown>;
  readonly #options: SpawnOptions;
  #child: ChildProcess | undefined;
  #ended: Promise<unknown> | undefined;

  /** @param probe rejects until the server is ready */
  constructor(
    command: readonly string[],
    probe: () => Promise<unknown>,
    options: SpawnOptions = {},
  ) {
    this.#command = command;
    this.#probe = probe;
    this.#options = options;
  }

  async start(): Promise<this> {
    const [file, ...args] = this.#command;
    const env = { ...process.env, PATH: `${process.env.PATH}:/usr/sbin` };
    const child = spawn(file, args, { env, ...this.#options, stdio: ['ignore', 'pipe', 'pipe'] });
    const note = (text: unknown): void => {
      this.output = `${this.output}${text}`.slice(-20_000);
    };
    child.on('error', note);
    child.stdout.on('data', note);
    child.stderr.on('data', note);
    this.#child = child;
    this.#ended = new Promise(resolve => child.once('close', () => resolve(running.delete(this))));
    running.add(this);
    await eventually(() => running.has(this) && this.#probe()).catch(error => {
      note(error);
      return this.kill();
    });
    if (!running.has(this)) throw new Error(`${file} did not start:\n${this.output}`);
    return this;
  }

  /** Sends a signal to the server and to its child processes. */
  signal(signal: NodeJS.Signals): void {
    const { pid, exitCode, signalCode } = this.#child!;
    if (pid === undefined || exitCode !== null || signalCode !== null) return;
    const { stdout } = spawnSync('pgrep', ['-P', `${pid}`], { encoding: 'utf8' });
    for (const id of [pid, ...(stdout?.match(/\d+/g) ?? [])]) {
      try {
        process.kill(Number(id), signal);
      } catch {
        // The process has just ended.
      }
    }
  }

  /** Resolves to the exit code. */
  async kill(signal: NodeJS.Signals = 'SIGKILL'): Promise<number | null> {
    // Mosquitto ignores a signal that comes just after its start.
    const repeat = (): void => {
      this.signal(signal);
      timer = systemClock.after(60_000, repeat);
    };
    let timer = systemClock.after(60_000, repeat);
    this.signal(signal);
    await this.#ended;
    timer.cancel();
    return this.#child!.exitCode;
  }
}
