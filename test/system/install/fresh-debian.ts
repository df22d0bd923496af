/**
 * A throwaway copy of this Debian system, with its own processes and network. Packages, users and
 * services that a test adds go into an overlay, and vanish with it. Needs root.
 */
import { type ChildProcess, execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Fixture } from '@godwit/testkit/fixture';
import { Program } from '@godwit/testkit/program';
import { root } from './shell.ts';

/** The address that the manual's examples use. */
const address = '192.0.2.10';
const path = '/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

const boot = `set -e
for top in etc usr var; do
  mkdir "$0/$top" "$0/$top.work"
  mount -t overlay overlay -o "lowerdir=/$top,upperdir=$0/$top,workdir=$0/$top.work" /$top
done
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -p /run/systemd/system /run/home
ip link set lo up
ip address add ${address}/32 dev lo
rm -rf /usr/sbin/policy-rc.d /etc/godwit /var/lib/godwit /var/lib/mosquitto/* /etc/mosquitto/conf.d/*
# Without package lists and the index of manual pages, apt is quick.
rm -rf /var/lib/apt/lists/* /var/lib/man-db/auto-update
cp /usr/bin/systemctl /usr/local/bin/real-systemctl
install "$1" /usr/bin/systemctl
printf '#!/bin/sh\\ncat /run/units/godwit.log\\n' > /usr/local/bin/journalctl
chmod +x /usr/local/bin/journalctl
echo ready
read -r _`;

export class FreshDebian extends Fixture {
  #holder!: ChildProcess;

  static boot(): Promise<FreshDebian> {
    return new FreshDebian().setUp(machine => machine.#boot());
  }

  async #boot(): Promise<void> {
    const own = ['--mount', '--net', '--pid', '--fork', '--mount-proc'];
    const script = ['sh', '-c', boot, this.folder, join(import.meta.dirname, 'systemctl.sh')];
    const holder = new Program('unshare', [...own, ...script], { lifeMs: 0 });
    // The machine's first process ends with its input, and that ends all other processes.
    this.defer(() => holder.input('').outcome);
    this.#holder = holder.process;
    await holder.line(/^ready$/);
  }

  /** The program and arguments that run `script` inside, as root with a strict umask. */
  command(script: string): [string, string[]] {
    const spaces = `/proc/${this.#holder.pid}/ns`;
    const enter = [
      `--mount=${spaces}/mnt`,
      `--net=${spaces}/net`,
      `--pid=${spaces}/pid_for_children`,
    ];
    const shell = [
      'timeout',
      '120',
      'env',
      '-i',
      `PATH=${path}`,
      'HOME=/run/home',
      'TERM=dumb',
      'sh',
      '-ec',
    ];
    return ['nsenter', [...enter, ...shell, `cd; umask 077; ${script}`]];
  }

  /** Resolves to all output. Rejects with it if the script fails. */
  async run(script: string, input = ''): Promise<string> {
    const running = promisify(execFile)(...this.command(`exec 2>&1; ${script}`));
    running.child.stdin!.on('error', () => {}).end(input);
    const { stdout } = await running.catch(error => {
      throw new Error(`${script}\n${error.stdout}`);
    });
    return stdout;
  }

  /**
   * Runs the `sh` block of a page of the manual that contains `text`. Commands without `sudo` run as
   * an unprivileged user.
   */
  follow(page: string, text: string, input = ''): Promise<string> {
    const lines = manualCommands(page, text).map(line =>
      line.startsWith('sudo ')
        ? line.slice(5)
        : `setpriv --reuid 65534 --regid 65534 --clear-groups ${line}`,
    );
    return this.run(lines.join('\n'), input);
  }
}

/** The commands of the first `sh` block of a page that contains `text`. */
export function manualCommands(page: string, text: string): string[] {
  const blocks = readFileSync(join(root, 'docs', page), 'utf8').matchAll(/```sh\n(.*?)```/gs);
  const block = blocks.find(([, code]) => code.includes(text));
  if (block === undefined) throw new Error(`${page} has no command with ${text}`);
  const lines = block[1].replaceAll('\\\n', '').trim().split('\n');
  return lines.map(line => line.trim());
}
