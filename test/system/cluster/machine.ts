/** One machine of a test site: a network namespace with a Godwit node and a log server. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterStatus } from '@godwit/admin';
import type { Fixture } from '@godwit/testkit/fixture';
import { launcher } from '@godwit/testkit/internal';

export { launcher };
export const token = 'a-token-for-the-cluster-tests-0123456789';
const faults = new URL('./machine-faults.ts', import.meta.url).href;

/** With the variable `THREADS`, this version runs with so many doors and threads for homes. */
export const threadCount: number = Number(process.env.THREADS ?? 1);

/** The environment of a node with `count` doors and threads for homes. */
export function withThreads(count: number): Record<string, string> {
  return {
    GODWIT__THREADS__HOMES: `${count}`,
    GODWIT__THREADS__DOORS: `${count}`,
    UV_THREADPOOL_SIZE: `${2 + 4 * count}`,
  };
}

/** Node's options for the `godwit.js` at `program`. Only a checkout has sources. */
export function conditionsOf(program: string): string[] {
  return program === process.env.TEST_COMMAND ? [] : ['--conditions=godwit-source'];
}

/** Runs `ip` in the namespace of the test. */
export function ip(line: string): void {
  execFileSync('ip', line.split(' '));
}

/** A process that can be killed, frozen and started again. */
export class Service {
  /** Everything that it has printed, over all its runs. */
  output = '';
  environment: Record<string, string> = {};
  /** Resolves with the exit code of the current run. */
  exited: Promise<number | null> = Promise.resolve(null);
  readonly #command: readonly string[];
  #child: ChildProcess | null = null;

  constructor(command: readonly string[]) {
    this.#command = command;
  }

  get pid(): number | undefined {
    return this.#child?.pid;
  }

  /** Does nothing while it runs. */
  start(): void {
    if (this.#child !== null) return;
    const [program, ...args] = this.#command;
    const threads = threadCount > 1 && args.includes(launcher) && withThreads(threadCount);
    const child = spawn(program, args, {
      env: { ...process.env, ...threads, ...this.environment },
    });
    for (const output of [child.stdout, child.stderr]) {
      output.on('data', text => {
        this.output += text;
      });
    }
    this.#child = child;
    this.exited = once(child, 'close').then(([code]) => {
      this.#child = null;
      return code;
    });
  }

  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  stop(signal: NodeJS.Signals = 'SIGKILL'): Promise<number | null> {
    this.signal(signal);
    return this.exited;
  }
}

export class Machine {
  readonly name: string;
  readonly folder: string;
  /** The log server's address. The node has its own, so that its ports can be cut separately. */
  readonly serverHost: string;
  host: string;
  node: Service;
  server: Service;
  readonly #enter: readonly string[];

  /** Makes the namespace and plugs it into the bridge `hub`. */
  static async create(name: string, number: number, fixture: Fixture): Promise<Machine> {
    const args = ['--net', 'sh', '-c', 'echo; exec cat'];
    const holder = fixture.spawn('unshare', args, { lifeMs: 0 }).process;
    await once(holder.stdout, 'data');
    const machine = new Machine(name, number, fixture.path(name), holder.pid!);
    ip(`link add cable-${name} type veth peer name eth0 netns ${holder.pid}`);
    ip(`link set cable-${name} master hub up`);
    machine.ip('link set lo up');
    machine.ip('link set eth0 up');
    for (const host of [machine.serverHost, machine.host])
      machine.ip(`addr add ${host}/24 dev eth0`);
    return machine;
  }

  private constructor(name: string, number: number, folder: string, holder: number) {
    mkdirSync(folder);
    this.name = name;
    this.folder = folder;
    this.serverHost = `192.0.2.${number}`;
    this.host = `192.0.2.${10 + number}`;
    this.#enter = ['nsenter', '--target', `${holder}`, '--net'];
    this.node = this.godwit('serve', '-c', this.path('godwit.toml'));
    this.server = new Service([
      ...this.#enter,
      process.env.NATS_SERVER!,
      '-c',
      this.path('nats.conf'),
    ]);
  }

  /** The process of the machine's log server, whether the test or the node has started it. */
  get serverPid(): number {
    const starts = [...this.node.output.matchAll(/starting the log server.*?pid\W+(\d+)/g)];
    return this.server.pid ?? Number(starts.at(-1)![1]);
  }

  /** Returns any command on this machine, not yet started. */
  service(...command: string[]): Service {
    return new Service([...this.#enter, ...command]);
  }

  /** Returns the command `godwit` on this machine, not yet started. */
  godwit(...args: string[]): Service {
    const node = [process.execPath, ...conditionsOf(launcher), '--import', faults];
    return new Service([...this.#enter, ...node, launcher, ...args]);
  }

  /** Makes the next node run this `godwit.js`. */
  install(program: string): void {
    const { output } = this.node;
    const serve = ['serve', '-c', this.path('godwit.toml')];
    this.node = this.service(process.execPath, ...conditionsOf(program), program, ...serve);
    this.node.output = output;
  }

  /** Runs `godwit` to its end. Resolves with the exit code, a space and the output. */
  async run(...args: string[]): Promise<string> {
    const service = this.godwit(...args);
    service.start();
    return `${await service.exited} ${service.output}`;
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** Replaces text in one of the machine's files. Returns a function that undoes it. */
  edit(name: string, pattern: RegExp | string, replacement: string): () => void {
    const before = readFileSync(this.path(name), 'utf8');
    writeFileSync(this.path(name), before.replace(pattern, replacement));
    return () => writeFileSync(this.path(name), before);
  }

  ip(line: string): void {
    execFileSync(this.#enter[0], [...this.#enter.slice(1), 'ip', ...line.split(' ')]);
  }

  /** An unplugged machine's packets vanish, without FIN or RST. */
  plug(isPlugged: boolean): void {
    ip(`link set cable-${this.name} ${isPlugged ? 'master hub' : 'nomaster'}`);
  }

  /** Asks the node's admin port. */
  get(path: string, timeoutMs = 5_000): Promise<Response> {
    const headers = { authorization: `Bearer ${token}`, connection: 'close' };
    return fetch(`http://${this.host}:9090${path}`, {
      headers,
      signal: AbortSignal.timeout(timeoutMs),
    });
  }

  async status(): Promise<ClusterStatus> {
    return (await (await this.get('/api/v1/cluster')).json()) as ClusterStatus;
  }

  /** The sum of a metric over its labels; 0 if the node does not report it. */
  async metric(name: string): Promise<number> {
    const lines = (await (await this.get('/metrics')).text()).split('\n');
    const values = lines.filter(line => line.split(/[ {]/)[0] === name);
    return values.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
  }
}
