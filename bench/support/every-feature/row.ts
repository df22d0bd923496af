/** One row of the benchmark of every feature, and the ways to start and time its two sides. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { processUsage } from '@godwit/bench';
import type { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { startMosquitto } from '@godwit/testkit/mosquitto';
import type { Program } from '@godwit/testkit/program';
import type { Login } from './pump.ts';

export interface Server {
  readonly pid: number;
  readonly port: number;
}

export interface Side {
  /** The processes whose time counts, besides the commands that end during a round. */
  readonly pids: readonly number[];
  /** Does the work once. @returns the number of messages, requests or runs */
  round(): Promise<number>;
  /** A client of this broker pings it all the while, to find its longest stall. */
  readonly pinged?: Login & { readonly port: number };
}

export interface Row {
  readonly name: string;
  readonly peer: string;
  /** The rounds before those that count; 3 by default. */
  readonly warmUpRounds?: number;
  /** @param command the `godwit.js` to measure */
  start(fixture: Fixture, command: string): Promise<readonly [own: Side, peer: Side]>;
}

/** The CPU time of one item of a round, in microseconds. It includes the work that follows the round. */
export async function costOf({ pids, round }: Side): Promise<number> {
  const read = (): number => pids.reduce((sum, pid) => sum + processUsage(pid).cpuUs, endedUs());
  const before = read();
  const count = await round();
  for (let last = 0; read() - last > 5000; await setTimeout(100)) last = read();
  return (read() - before) / count;
}

/** The CPU time of the child processes that have ended. Linux reports it in units of 10 ms. */
function endedUs(): number {
  const fields = readFileSync('/proc/self/stat', 'latin1').split(') ')[1].split(' ');
  return 10_000 * (Number(fields[13]) + Number(fields[14]));
}

/** Starts `godwit serve`. Without a limit on the loop's delay, a busy machine refuses nobody. */
export async function serve(
  fixture: Fixture,
  command: string,
  settings: readonly string[],
  listener: readonly string[] = [],
): Promise<Server & { readonly program: Program }> {
  const port = await freePort();
  const isStored = settings.some(line => line.startsWith('storage.dataDir'));
  const lines = ['limits.loopDelayMaxMs = 0', ...settings, '[[listeners]]', 'host = "127.0.0.1"'];
  const file = fixture.write(`${port}.toml`, [...lines, `port = ${port}`, ...listener].join('\n'));
  const args = [command, 'serve', '-c', file, ...(isStored ? [] : ['--memory'])];
  const program = fixture.spawn(process.execPath, args, { cwd: fixture.folder, lifeMs: 0 });
  await program.says(/(listening) on/);
  fixture.defer(() => program.stop('SIGTERM'));
  return { pid: program.process.pid!, port, program };
}

/** Starts Mosquitto with its best settings. */
export async function mosquitto(fixture: Fixture, settings: readonly string[]): Promise<Server> {
  const tuned = ['set_tcp_nodelay true', 'max_inflight_messages 0', 'max_queued_messages 0'];
  const server = await startMosquitto({ settings: ['user root', ...tuned, ...settings] });
  return fixture.own(server, () => server.stop('SIGKILL'));
}

/**
 * Starts one of `programs-load.ts`.
 * @returns its port if it listens, and a function that has it do a round if it has rounds
 */
export async function program(
  fixture: Fixture,
  name: string,
  ...args: readonly unknown[]
): Promise<Server & Side> {
  const child = fork(join(import.meta.dirname, '../programs-load.ts'), [name, ...args.map(String)]);
  const answer = async (): Promise<number> => (await once(child, 'message'))[0];
  const ended = once(child, 'exit');
  fixture.defer(() => {
    if (child.connected) child.disconnect();
    return ended;
  });
  const [pid, port] = [child.pid!, await answer()];
  const round = (): Promise<number> => {
    child.send('round');
    return answer();
  };
  return { pid, port, pids: [pid], round };
}
