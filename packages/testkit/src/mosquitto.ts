/** Starts an installed Mosquitto on 127.0.0.1. The caller stops it. Node only. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { systemClock } from '@godwit/runtime';
import { Fixture } from './fixture.ts';
import { freePort } from './free-port.ts';

const signalAgainMs = 200;

/** Debian installs Mosquitto in /usr/sbin, which is only on root's PATH. */
const command = ['mosquitto', '/usr/sbin/mosquitto'].find(
  path => spawnSync(path, ['-h']).error === undefined,
);

/** Why Mosquitto cannot be started here; false if it can. */
export const mosquittoMissing: string | false =
  command === undefined ? 'mosquitto is not installed: sudo apt-get install mosquitto' : false;

export interface MosquittoOptions {
  /** Extra configuration lines, added to the listener, access and log settings. */
  readonly settings?: readonly string[];
  /** The folder for `mosquitto.conf`; it is kept. Default: a temporary one, removed at exit. */
  readonly folder?: string;
  /** The port to listen on. Default: a free port. */
  readonly port?: number;
  /** A command prefix, such as `taskset -c 0`. */
  readonly under?: readonly string[];
}

export interface Mosquitto extends AsyncDisposable {
  /** Mosquitto's process id, or the wrapper's if the `under` command does not exec. */
  readonly pid: number;
  readonly port: number;
  /** Resolves when the process has exited, for any reason. */
  readonly ended: Promise<void>;
  /** Stops the process and resolves when it has exited. */
  stop(signal?: 'SIGTERM' | 'SIGKILL'): Promise<void>;
}

/**
 * Starts Mosquitto and resolves when it listens.
 *
 * @throws Error if it is not installed, or with its output if it exits early
 */
export async function startMosquitto(options: MosquittoOptions = {}): Promise<Mosquitto> {
  if (command === undefined) throw new Error('mosquitto is not installed');
  const { settings = [], under = [] } = options;
  const port = options.port ?? (await freePort());
  const fixture = new Fixture();
  const folder = options.folder ?? fixture.folder;
  const config = join(folder, 'mosquitto.conf');
  const lines = [
    'allow_anonymous true',
    // Log only one-off messages; a line for each client would slow Mosquitto down.
    ...['log_type error', 'log_type information'],
    `listener ${port} 127.0.0.1`,
    ...settings,
  ];
  await fixture.setUp(() => writeFile(config, `${lines.join('\n')}\n`));
  const [file, ...args] = [...under, command, '-c', config];
  const child = spawn(file, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const kill = (): void => void child.kill('SIGKILL');
  process.once('exit', kill);
  const ended = once(child, 'exit').then(() => {
    process.off('exit', kill);
    return fixture.close();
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
    // Repeat the signal: Mosquitto misses one that arrives right after its start.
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
