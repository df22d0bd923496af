/** A child process that is started again some seconds after it was killed. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { systemClock, type Timer } from '@godwit/runtime';

export const restartSeconds = 10;
const linesShown = 5;

interface ProcessOptions {
  readonly title: string;
  readonly command: readonly string[];
  readonly logFile: string;
  readonly say: (line: string) => void;
  /** The process could not be started, or has exited with an error. */
  readonly onFailure: (error: Error) => void;
}

export class RestartedProcess {
  readonly #options: ProcessOptions;
  #child: ChildProcess | null = null;
  #restart: Timer | null = null;

  constructor(options: ProcessOptions) {
    this.#options = options;
    this.#start();
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** Kills the process for good. */
  async stop(): Promise<void> {
    this.#restart?.cancel();
    const child = this.#child;
    if (child?.removeAllListeners('exit').kill('SIGKILL')) await once(child, 'exit');
  }

  #start(): void {
    const { title, command, logFile, say, onFailure } = this.#options;
    const log = openSync(logFile, 'a');
    // Settings meant for another broker must not reach the nodes.
    const variables = Object.entries(process.env).filter(([name]) => !name.startsWith('GODWIT__'));
    const env = Object.fromEntries(variables);
    this.#child = spawn(command[0], command.slice(1), { stdio: ['ignore', log, log], env });
    closeSync(log);
    this.#child.on('error', onFailure).on('exit', code => {
      this.#child = null;
      if (code) {
        const lines = readFileSync(logFile, 'utf8').trimEnd().split('\n').slice(-linesShown);
        onFailure(new Error([`${title} failed:`, ...lines].join('\n')));
        return;
      }
      say(`${title} has ended; it starts again in ${restartSeconds} s`);
      this.#restart = systemClock.after(restartSeconds * 1000, () => {
        this.#start();
        say(`${title} runs again, as process ${this.pid}`);
      });
    });
  }
}
