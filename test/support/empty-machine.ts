/**
 * A shell on an empty machine, for the manual's examples. It has its own root folder, network and
 * processes, and sees the host's programs and this checkout read-only. So a command can use fixed
 * ports and paths, but cannot change the host or reach another one. Needs Linux with namespaces.
 */

import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Fixture } from '@godwit/testkit/fixture';
import { launcher } from '@godwit/testkit/internal';
import type { Program } from '@godwit/testkit/program';

const checkout = join(import.meta.dirname, '../..');
const compiled = join(checkout, '.cache/compiled');
const namespaces = ['--map-root-user', '--mount', '--net', '--pid', '--kill-child'];

/** Arguments: an empty folder, the checkout, Node's program, Node's compile cache, and the command. */
const boot = `set -e
PATH=/opt/bin:$2/node_modules/.bin:/usr/sbin:/usr/bin:/sbin:/bin
ip link set lo up
ip address add 192.0.2.10/32 dev lo
mount -t tmpfs tmpfs "$1"
cd "$1"
mkdir -p dev proc tmp run srv backup reader etc/godwit var/lib opt/bin opt/compiled
for path in /usr /bin /sbin /lib /lib64 /etc/alternatives /etc/ssl "$2"; do
  [ -d "$path" ] || continue
  mkdir -p ".$path"
  mount --bind -o ro "$path" ".$path"
done
mount --rbind /dev dev
mount -t proc proc proc
mount --bind "$4" opt/compiled
touch opt/bin/node
mount --bind -o ro "$3" opt/bin/node
printf '#!/bin/sh\\nexec env "$@"\\n' | tee opt/bin/sudo > opt/bin/npx
chmod +x opt/bin/sudo opt/bin/npx
ln -s "$5" opt/bin/godwit
echo '127.0.0.1 localhost' > etc/hosts
echo 'root:x:0:0::/reader:/bin/bash' > etc/passwd
exec chroot . env -i -C /reader HOME=/reader PATH="$PATH" NODE_COMPILE_CACHE=/opt/compiled \\
  bash -o pipefail`;

export interface Result {
  readonly code: number;
  /** Standard output and standard error. */
  readonly output: string;
}

export class EmptyMachine implements AsyncDisposable {
  readonly #fixture = new Fixture();
  readonly #shell: Program;
  #isBusy = false;

  /** Whether this system lets a test create the namespaces. */
  static isPossible(): boolean {
    return spawnSync('unshare', [...namespaces, '--mount-proc', 'true']).status === 0;
  }

  constructor() {
    mkdirSync(compiled, { recursive: true });
    const args = [this.#fixture.folder, checkout, process.execPath, compiled, launcher];
    const command = [...namespaces, 'sh', '-c', boot, 'boot', ...args];
    this.#shell = this.#fixture.spawn('unshare', command);
    // `unshare` waits for the machine's processes only if the shell ends by itself.
    this.#fixture.defer(() => (this.#isBusy ? undefined : this.#shell.input('').outcome));
  }

  /** Runs a command line. Variables and the current folder last until the next one. */
  async run(command: string, input = ''): Promise<Result> {
    this.#isBusy = true;
    this.#shell.write(
      `eval ${quoted(command)} < <(printf %s ${quoted(input)}) > /run/output 2>&1\n` +
        'echo "ended $? $(base64 -w0 /run/output)"; rm /run/output\n',
    );
    const [, code, output] = (await this.#shell.line(/^ended /)).split(' ');
    this.#isBusy = false;
    return { code: Number(code), output: Buffer.from(output, 'base64').toString() };
  }

  /** Like {@link run}. @returns the output @throws Error unless the command succeeds */
  async must(command: string, input = ''): Promise<string> {
    const { code, output } = await this.run(command, input);
    if (code !== 0) throw new Error(`${command}\nended with ${code}:\n${output}`);
    return output;
  }

  async write(path: string, text: string): Promise<void> {
    await this.must(`install -D -m 644 /dev/null ${quoted(path)} && cat > ${quoted(path)}`, text);
  }

  /** Ends the shell, and with it every process of the machine. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#fixture.close();
  }
}

function quoted(text: string): string {
  return `'${text.replaceAll("'", `'\\''`)}'`;
}
