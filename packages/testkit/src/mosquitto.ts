/**
 * Mosquitto, where it is installed: one process of it on 127.0.0.1, which whoever started it ends.
 * On Node only.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { systemClock } from '@godwit/runtime';
import { freePort } from './free-port.ts';

const signalAgainMs = 200;

/** Debian has it where only root looks. */
const command = ['mosquitto', '/usr/sbin/mosquitto'].find(
  path => spawnSync(path, ['-h']).error === undefined,
);

/** Why it cannot be started here, if it cannot. */
export const mosquittoMissing: string | false =
  command === undefined ? 'mosquitto is not installed: sudo apt-get install mosquitto' : false;

export interface MosquittoOptions {
  /** Lines of its configuration, besides the listener, who may connect, and what it logs. */
  readonly settings?: readonly string[];
  /** Has its `mosquitto.conf`, and stays; by default a new one that goes with the process. */
  readonly folder?: string;
  /** By default one that is free. */
  readonly port?: number;
  /** A command line that runs another one, as `taskset -c 0`. */
  readonly under?: readonly string[];
}

export interface Mosquitto extends AsyncDisposable {
  /** Of the process, or of what runs it where that does not give way to it. */
  readonly pid: number;
  readonly port: number;
  /** Resolves when it has ended, whoever ended it. */
  readonly ended: Promise<void>;
  /** Ends it, and resolves when it has. */
  stop(signal?: 'SIGTERM' | 'SIGKILL'): Promise<void>;
}

/**
 * Starts it; resolves when it listens.
 *
 * @throws Error when it is not installed, or ends before, with what it said
 */
export async function startMosquitto(options: MosquittoOptions = {}): Promise<Mosquitto> {
  if (command === undefined) throw new Error('mosquitto is not installed');
  const { settings = [], under = [] } = options;
  const port = options.port ?? (await freePort());
  const folder = options.folder ?? (await mkdtemp(join(tmpdir(), 'godwit-mosquitto-')));
  const config = join(folder, 'mosquitto.conf');
  const lines = [
    'allow_anonymous true',
    // What it says once; a line for each client would cost it something.
    ...['log_type error', 'log_type information'],
    `listener ${port} 127.0.0.1`,
    ...settings,
  ];
  await writeFile(config, `${lines.join('\n')}\n`);
  const [file, ...args] = [...under, command, '-c', config];
  const child = spawn(file, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const kill = (): void => void child.kill('SIGKILL');
  process.once('exit', kill);
  const ended = once(child, 'exit').then(async () => {
    process.off('exit', kill);
    if (options.folder === undefined) await rm(folder, { recursive: true, force: true });
  });
  const said: string[] = [];
  for await (const line of createInterface({ input: child.stderr })) {
    said.push(line);
    if (line.endsWith(' running')) break;
  }
  if (!said.at(-1)?.endsWith(' running')) {
    await ended;
    throw new Error(`mosquitto ended: ${said.join('\n')}`);
  }
  child.stderr.resume();
  const stop = async (signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> => {
    // Just after it has said that it runs, it forgets one.
    const again = (): void => {
      child.kill(signal);
      timer = systemClock.after(signalAgainMs, again);
    };
    let timer = systemClock.after(signalAgainMs, again);
    child.kill(signal);
    await ended;
    timer.cancel();
  };
  return { pid: child.pid as number, port, ended, stop, [Symbol.asyncDispose]: () => stop() };
}
