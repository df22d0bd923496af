/** Empty machines with host names, on which the commands of the manual run as it prints them. */
import { equal, ok } from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import type { ClusterStatus } from '@godwit/admin';
import { conditionsOf, launcher, Machine, type Service, threadCount } from './machine.ts';
import { type Site, until } from './site.ts';

const manual = ['cluster.md', 'cluster-operation.md', 'cluster-recovery.md']
  .map(page => readFileSync(new URL(`../../../docs/operate/${page}`, import.meta.url), 'utf8'))
  .join('\n');

const probe = new URL('./devices/node-probe.ts', import.meta.url).href;

export class Fleet {
  /** The machines that belong to the cluster. */
  members: Machine[] = [];
  /** The `godwit.js` that the next commands run. */
  program: string = launcher;
  /** A problem that the trial causes on purpose, and that {@link healthy} ignores. */
  expectedProblem: RegExp | null = null;
  readonly #site: Site;
  readonly #all: Machine[] = [];
  #lastNumber = 20;

  constructor(site: Site) {
    ok(!existsSync('/etc/godwit'), 'the commands would change /etc/godwit of this machine');
    this.#site = site;
  }

  /** Makes a machine with one address and an empty folder. */
  async add(name: string): Promise<Machine> {
    this.#lastNumber += 1;
    const machine = await Machine.create(name, this.#lastNumber, this.#site);
    this.#site.defer(() => this.#shutDown(machine));
    machine.ip('addr flush dev eth0');
    machine.ip(`addr add ${machine.host}/24 dev eth0`);
    this.#all.push(machine);
    return machine;
  }

  /** Starts `godwit` in the machine's folder, under the machine's host name. */
  start(machine: Machine, ...args: string[]): Service {
    const script = 'hostname "$1" && cd "$2" && shift 2 && exec "$@"';
    const godwit = [
      process.execPath,
      ...conditionsOf(this.program),
      '--import',
      probe,
      this.program,
      ...args,
    ];
    const own = ['unshare', '--uts', 'sh', '-c', script, 'sh', machine.name, machine.folder];
    const service = machine.service(...own, ...godwit);
    service.start();
    return service;
  }

  /** Runs `godwit` to its end. Resolves with the exit code, a space and the output. */
  async run(machine: Machine, ...args: string[]): Promise<string> {
    const service = this.start(machine, ...args);
    return `${await service.exited} ${service.output}`;
  }

  /** Runs a command that goes on as the node. Resolves with the match once it prints `expected`. */
  async enrol(machine: Machine, args: readonly string[], expected: RegExp): Promise<string[]> {
    const { output } = machine.node;
    const node = this.start(machine, ...args);
    machine.node = node;
    if (!this.members.includes(machine)) this.members.push(machine);
    await until(
      `${machine.name} prints ${expected}`,
      () => !node.pid || expected.test(node.output),
    );
    const found = expected.exec(node.output);
    node.output = output + node.output;
    ok(found, node.output);
    return found;
  }

  /** Kills a machine's node, and waits for its log server, which writes files while it stops. */
  async #shutDown(machine: Machine): Promise<void> {
    await machine.node.stop();
    if (!machine.node.output.includes('starting the log server')) return;
    const status = `/proc/${machine.serverPid}/status`;
    // An ended orphan stays a zombie (Z) in the trial's namespace. A frozen server (T) cannot write.
    await until(
      'the log server has ended',
      () => !existsSync(status) || /^State:\s+[ZT]/m.test(readFileSync(status, 'utf8')),
    );
  }

  /** Ends both processes of a machine at once, as a power cut does. */
  async powerOff(machine: Machine): Promise<void> {
    process.kill(machine.serverPid, 'SIGKILL');
    await machine.node.stop();
  }

  /** Waits until the cluster lists exactly the members, their homes, and no problem. */
  healthy(homes: number = this.members.length * threadCount): Promise<ClusterStatus> {
    return until('the cluster is healthy', async () => {
      const status = await this.members[0].status();
      const names = this.members.map(({ name }) => name).sort();
      equal(status.problems.filter(text => !this.expectedProblem?.test(text)).join('; '), '');
      equal(status.nodes.map(({ name }) => name).join(), names.join());
      equal(status.servers.length, names.length);
      equal(status.homes?.length ?? 1, homes);
      return status.sharesToMove ? undefined : status;
    });
  }

  /** The last lines of every machine. */
  logs(): string {
    const tail = (text: string): string => text.split('\n').slice(-40).join('\n');
    return this.#all.map(({ name, node }) => `--- ${name}\n${tail(node.output)}`).join('');
  }
}

/** The arguments of a command that the manual must print, with its placeholders filled in. */
export function printed(command: string, values: Readonly<Record<string, string>> = {}): string[] {
  ok(new RegExp(`godwit ${command}( +#|\`|$)`, 'm').test(manual), `the manual lacks "${command}"`);
  return command.split(' ').map(word => values[word] ?? word);
}
