/**
 * Backups and restores of a service, on a simulated machine. The system's folders are redirected into
 * a temporary folder, no program is started, and no owner or user really changes. Native code
 * escapes the redirection, so a data directory must always be a path of the fixture.
 */
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import childProcess from 'node:child_process';
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname } from 'node:path';
import readline from 'node:readline/promises';
import { after, before, suite, type TestContext, test } from 'node:test';
import { renameSync } from '@godwit/runtime/held-files';
import { readConfig, Server } from '@godwit/server';
import { backupStore } from '@godwit/server/data';
import { backupTableIn, type Installation, type SavedFile } from '@godwit/server/internal';
import { Fixture } from '@godwit/testkit/fixture';
import { backupDiskAdvice, linesToWrite } from '../service-user/installed-unit.ts';
import { setupCommand } from './setup.ts';

const configFile = '/etc/godwit/godwit.toml';
const [service, socket] = ['godwit.service', 'godwit.socket'] as const;
const unitFile = `/etc/systemd/system/${service}`;
const dropIn = `${unitFile}.d/godwit-setup-backup.conf`;
const backups = '/mnt/usb/site/godwit';
const systemPath =
  /^\/(etc|mnt\/(usb|nas)|var\/lib\/godwit[^/]*|(run|lib|usr\/lib)\/systemd|proc\/self\/mounts)(\/|$)/;
const account = 'godwit:x:990:991\n';

const read = (file: string): string => (fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : '');
const unitsOnDisk = (): string => read(unitFile) + read(dropIn);

class Systemd {
  readonly enabled = new Set<string>();
  /** The running units, each with the units' text and the configuration that it started on. */
  readonly running = new Map<string, string>();
  readonly stopped: string[] = [];
  /** The units' text at the last `daemon-reload`. */
  loaded = '';
  failingStarts = 0;

  /** @returns whether `systemctl` succeeds */
  run(args: readonly string[]): boolean {
    const [verb, unit] = args.filter(word => !word.startsWith('--'));
    if (verb === 'is-active') return this.running.has(unit);
    if (verb === 'is-enabled') return this.enabled.has(unit);
    if (verb === 'daemon-reload') this.loaded = unitsOnDisk();
    if (verb === 'enable') this.enabled.add(unit);
    if (verb === 'disable') this.enabled.delete(unit);
    if (verb === 'stop' && this.running.delete(unit)) this.stopped.push(unit);
    if (verb !== 'restart' && !args.includes('--now')) return true;
    if (this.failingStarts-- > 0) return false;
    this.running.set(unit, this.loaded + read(configFile));
    return true;
  }

  /** The systemd units that are enabled, and that run with the current files. */
  get upToDate(): string[] {
    return [...this.enabled]
      .filter(unit => this.running.get(unit) === unitsOnDisk() + read(configFile))
      .sort();
  }
}

class Machine extends Fixture {
  readonly systemd = new Systemd();
  readonly synced = new Set<number>();
  readonly #owners = new Map<number, string>();
  readonly #root = fs.realpathSync(this.folder);
  readonly #t: TestContext;
  uid = 0;
  /** The operator's answer to any question; undefined without a terminal. */
  answer: string | undefined;
  output = '';

  constructor(t: TestContext) {
    super(t);
    this.#t = t;
    this.defer(syncBuiltinESMExports);
    this.#redirectFiles();
    this.#simulateSystem();
    syncBuiltinESMExports();
    // If the redirection ever fails, this rename ends the test before anything is written.
    this.put('/etc/simulated-machine', '');
    renameSync('/etc/simulated-machine', '/etc/simulated-machine');
    this.put('/run/systemd/system/running', '');
    this.put('/proc/self/mounts', 'a /mnt/usb ext4\nb /mnt/nas nfs4\n');
  }

  put(path: string, text: string): void {
    fs.mkdirSync(dirname(this.#root + path), { recursive: true });
    fs.writeFileSync(this.#root + path, text);
  }

  ownerOf(path: string): string | undefined {
    return this.#owners.get(fs.statSync(path).ino);
  }

  /** Installs a broker, and starts its units. */
  install(...units: string[]): this {
    this.put(configFile, `[admin]\nport = 9090\n[storage]\ndataDir = "${this.path('data')}"\n`);
    this.put(unitFile, `ExecStart=godwit serve -c ${configFile}\n`);
    this.systemd.run(['daemon-reload']);
    for (const unit of units) this.systemd.run(['enable', '--now', unit]);
    return this;
  }

  /** Runs `godwit setup`, and resolves with its output. */
  async setup(...args: string[]): Promise<string> {
    this.output = '';
    const mocks = [process.stdout, process.stderr].map(stream => {
      const write = stream.write.bind(stream);
      // The test runner's own reports are bytes, and must pass.
      return this.#t.mock.method(stream, 'write', (text: string | Uint8Array) => {
        if (typeof text !== 'string') return write(text);
        this.output += text;
        return true;
      });
    });
    const stdin = this.#t.mock.getter(process, 'stdin', () => ({
      isTTY: this.answer !== undefined,
    }));
    try {
      const command = setupCommand();
      command.parser.exitOverride().parse(args, { from: 'user' });
      await command.run();
      return this.output;
    } finally {
      for (const { mock } of [...mocks, stdin]) mock.restore();
    }
  }

  #replace(owner: object, name: string, value: unknown): void {
    const original = Reflect.get(owner, name);
    Reflect.set(owner, name, value);
    this.defer(() => Reflect.set(owner, name, original));
  }

  #redirectFiles(): void {
    let root = this.#root;
    // A module that is loaded during the test may keep a redirected function.
    this.defer(() => {
      root = '';
    });
    const inside = (path: unknown) =>
      typeof path === 'string' && systemPath.test(path) ? root + path : path;
    const outside = (path: unknown) =>
      typeof path === 'string' && path.startsWith(root) && systemPath.test(path.slice(root.length))
        ? path.slice(root.length)
        : path;
    for (const owner of [fs, fs.promises]) {
      for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(owner))) {
        if (typeof value !== 'function' || !/^[a-z]/.test(name)) continue;
        const apply = (_: unknown, self: unknown, args: unknown[]) =>
          outside(Reflect.apply(value, self, args.map(inside)));
        this.#replace(owner, name, new Proxy(value, { apply }));
      }
    }
  }

  #simulateSystem(): void {
    const inodeOf = (file: string | number): number =>
      (typeof file === 'string' ? fs.statSync(file) : fs.fstatSync(file)).ino;
    const chown = (file: string | number, ...ids: unknown[]) =>
      this.#owners.set(inodeOf(file), ids.join(':'));
    for (const name of ['chownSync', 'fchownSync', 'lchownSync']) this.#replace(fs, name, chown);
    this.#replace(fs, 'fsyncSync', (file: number) => this.synced.add(inodeOf(file)));
    for (const name of ['getuid', 'geteuid']) this.#replace(process, name, () => this.uid);
    for (const name of ['seteuid', 'setegid', 'setgroups']) this.#replace(process, name, () => {});
    this.#replace(readline, 'createInterface', () => ({
      question: async () => this.answer,
      close() {},
    }));
    this.#replace(childProcess, 'execFileSync', (name: string) =>
      name === 'id' ? '991' : account,
    );
    this.#replace(childProcess, 'spawnSync', (name: string, args: string[]) => {
      if (name === 'chown') chown(args.at(-1)!, args.at(-2));
      if (name === 'systemd-sysusers') {
        this.put('/etc/passwd', read('/etc/passwd') + account);
        this.put('/etc/group', 'godwit:x:991\n');
      }
      const status = name !== 'systemctl' || this.systemd.run(args) ? 0 : 1;
      return { status, stdout: args[0] === 'show' ? this.systemd.loaded : '', stderr: '' };
    });
  }
}

const skip = process.platform !== 'linux' && 'the service needs Linux';

suite('daily backups of a service', { skip }, () => {
  test('the service restarts with a folder that it can write, whatever the umask is', async t => {
    const machine = new Machine(t).install(service);
    machine.put(unitFile, `${read(unitFile)}ProtectSystem=strict\n`);
    const umask = process.umask(0o077);
    machine.defer(() => process.umask(umask));
    const old = read(configFile);
    const output = await machine.setup('--backup', backups);
    equal(read(/old configuration as (.*)/.exec(output)![1]), old);
    equal(read(dropIn), '[Service]\nReadWritePaths=-/mnt/usb\n');
    deepEqual(machine.systemd.upToDate, [service]);
    equal(machine.ownerOf(backups), '990:991');
    deepEqual([fs.statSync(dirname(backups)).mode & 0o777, process.umask(umask)], [0o755, 0o077]);
  });

  test('in a folder that other programs use, only the backups change their owner', async t => {
    const machine = new Machine(t).install(service);
    const files = [`${backups}/godwit-20260101-0000`, `${backups}/photos`];
    for (const file of files) machine.put(file, '');
    await machine.setup('--backup', backups);
    deepEqual(
      [...files, backups].map(path => machine.ownerOf(path)),
      ['990:991', undefined, undefined],
    );
  });

  test('if the service does not start, it runs as before, and the key is withdrawn', async t => {
    const machine = new Machine(t).install(service);
    const running = new Map(machine.systemd.running);
    machine.systemd.failingStarts = 1;
    await rejects(machine.setup('--backup', backups), /did not start.*undone/s);
    deepEqual(machine.systemd.running, running);
    match(machine.output, /key above is not in use/);
  });

  test('a path that holds on to the backup disk gets a warning, unless setup replaces it', async t => {
    const machine = new Machine(t).install(service);
    machine.put(dropIn, `ReadWritePaths=${backups}\n`);
    doesNotMatch(await machine.setup('--backup', backups), /warning:/);
    machine.put(unitFile, `${read(unitFile)}ReadWritePaths=${backups}\n`);
    match(await machine.setup('--backup', backups), /warning: .*notice a swapped backup disk/);
    equal(backupDiskAdvice({ ReadWritePaths: '/mnt/usb' }, backups), undefined);
    match(backupDiskAdvice({ ReadWritePaths: '/mnt/nas' }, '/mnt/nas/a')!, /hangs.*=-\/mnt$/);
    deepEqual(linesToWrite({ ProtectSystem: 'strict' }, '/tmp/a/b', true), ['ReadWritePaths=/tmp']);
  });

  test('only root may change the service, but anybody a broker without one', async t => {
    const machine = new Machine(t);
    machine.uid = 1000;
    machine.write('godwit.toml', 'storage.dataDir = "@/data"\n');
    const cwd = t.mock.method(process, 'cwd', () => machine.folder);
    match(await machine.setup('--backup', backups), /Restart the broker/);
    cwd.mock.restore();
    await rejects(machine.install().setup('--backup', backups), /needs root/);
  });
});

test('a new configuration gets the backups that are asked for, or keeps the old ones', {
  skip,
}, async t => {
  const machine = new Machine(t).install();
  const flags = ['--reach=local', '--no-user', '--tls=none', '--replace', '--dir=/etc/godwit'];
  const folderAfter = async (...more: string[]) => {
    await machine.setup(...flags, ...more);
    return backupTableIn(read(configFile)).folder;
  };
  await rejects(machine.setup('--dir', machine.folder, '--backup', backups), /give --reach/);
  await rejects(machine.setup('--dir=/etc/godwit', '--renew'), /authority|ca\.pem|--tls own/);
  await rejects(folderAfter('--no-service', '--backup-secrets=plain'), /needs --backup FOLDER/);
  equal(await folderAfter('--no-service', '--backup', backups), backups);
  match(machine.output, /Connected to a trial broker/);
  equal(await folderAfter('--no-service'), backups);
  equal(await folderAfter('--no-service', '--no-backup'), undefined);
  fs.appendFileSync(configFile, `[storage.backup]\nfolder = "${backups}"\nkeep = 3\n`);
  await folderAfter('--no-service');
  deepEqual(backupTableIn(read(configFile)), { folder: backups, keep: 3 });
});

const shared = new Fixture({ after });

before(async () => {
  if (skip) return;
  const file = shared.write(
    'godwit.toml',
    'admin.port = 0\nlisteners = [{ port = 0 }]\nstorage.dataDir = "@/data"',
  );
  await (await Server.start(await readConfig({ file }), { write() {} })).close();
  await backupStore(shared.path('data'), shared.path('backup'));
});

function savedFile(path: string, text = '', owner = 'root', group = 'godwit'): SavedFile {
  return { path, content: btoa(text), owner, group, mode: 0o640, modifiedSeconds: 1 };
}

/** Gives the machine the backup of a service, and returns a function that restores it. */
function withBackup(machine: Machine, { files = [], ...changes }: Partial<Installation> = {}) {
  const dataDir = machine.path('data');
  const text = JSON.stringify({
    version: 1,
    configFile,
    dataDir,
    backupFolder: backups,
    workingFolder: '/srv',
    isCluster: false,
    units: [service, socket],
    folders: [{ path: dataDir, owner: 'godwit', group: 'godwit', mode: 0o700 }],
    files: [
      savedFile(configFile, `storage.dataDir = "${dataDir}"`),
      savedFile(unitFile, '# saved\n'),
      ...files,
    ],
    leftOut: [],
    ...changes,
  } satisfies Installation);
  fs.cpSync(shared.path('backup'), machine.path('backup'), { recursive: true });
  machine.write('backup/installation.json', text);
  machine.write(
    'backup/about-installation.json',
    JSON.stringify({ sha256: hash('sha256', text), leftOut: [] }),
  );
  return (...args: string[]) => machine.setup('--restore', machine.path('backup'), ...args);
}

suite('the restore of a service', { skip }, () => {
  test('an empty machine gets durable files with their owners, and running units', async t => {
    const machine = new Machine(t);
    machine.put('/etc/passwd', 'ada:x:1000:1000\n');
    machine.put('/data/lost+found/0', '');
    machine.put(`${backups}/godwit-unfinished`, '');
    const files = [
      savedFile('/etc/letsencrypt/key.pem', '', 'ada', '77'),
      savedFile('/etc/godwit/notes', 'ExecStart=/gone serve', 'gone', 'root'),
    ];
    const output = await withBackup(machine, { files, leftOut: ['users'] })('--yes');
    match(output, /chown +the backups.*backup lacks users.*certbot.*godwit is running/s);
    deepEqual(machine.systemd.upToDate, [service, socket]);
    deepEqual(
      [configFile, files[0].path, files[1].path, machine.path('data'), backups].map(path =>
        machine.ownerOf(path),
      ),
      ['0:991', '1000:77', '0:0', '990:991', '990:991'],
    );
    for (const folder of ['/etc', '/etc/godwit', '/etc/letsencrypt'])
      ok(machine.synced.has(fs.statSync(folder).ino), folder);
  });

  test('running units stop first, and an unusable configuration is only a warning', async t => {
    const machine = new Machine(t).install(service, socket);
    const restore = withBackup(machine, { files: [savedFile(configFile, 'noSuchKey = 1')] });
    match(await restore('--yes', '--replace'), /Warning: .*noSuchKey/s);
    deepEqual(machine.systemd.stopped, [socket, service]);
    deepEqual(machine.systemd.upToDate, [service, socket]);
  });

  test('after a failure, the old service runs again', async t => {
    const machine = new Machine(t).install(service, socket);
    const running = new Map(machine.systemd.running);
    fs.symlinkSync(machine.folder, machine.path('data.godwit-new'));
    await rejects(withBackup(machine)('--yes', '--replace'), /in the way of a folder.*undone/s);
    deepEqual(machine.systemd.running, running);
  });
});

suite('what a restore leaves alone', { skip }, () => {
  test('other data in the default directory is moved aside, but only with consent', async t => {
    const machine = new Machine(t);
    fs.cpSync(shared.path('data'), machine.path('var/lib/godwit'), { recursive: true });
    await rejects(withBackup(machine, { isCluster: true })(), /give --yes$/);
    const restore = withBackup(machine);
    await rejects(restore('--yes'), /give --yes --replace/);
    machine.answer = 'no';
    await rejects(restore(), { message: 'nothing was written' });
    equal(read(configFile), '');
    machine.answer = 'yes';
    const [, from, to] = /move +(\S+) to (\S+)/.exec(await restore())!;
    deepEqual([fs.existsSync(from), fs.existsSync(to)], [false, true]);
  });

  test('a default directory that is a link to the restored data stays', async t => {
    const machine = new Machine(t);
    fs.cpSync(shared.path('data'), machine.path('data'), { recursive: true });
    fs.mkdirSync(machine.path('var/lib'), { recursive: true });
    fs.symlinkSync(machine.path('data'), machine.path('var/lib/godwit'));
    await rejects(withBackup(machine)(), /give --yes --replace/);
    doesNotMatch(machine.output, /move /);
  });

  test("a cluster's machine gets no data, and does not start", async t => {
    const machine = new Machine(t);
    match(await withBackup(machine, { isCluster: true })('--yes'), /but no data.*next steps/s);
    deepEqual([machine.systemd.running.size, fs.existsSync(machine.path('data'))], [0, false]);
  });

  test('a user other than root can restore all but the service and the owners', async t => {
    const machine = new Machine(t);
    machine.uid = 1000;
    const restore = withBackup(machine);
    await rejects(restore('--yes'), /needs root/);
    match(await restore('--yes', '--no-service'), /cd \/srv && godwit serve/);
    deepEqual([machine.systemd.running.size, machine.ownerOf(configFile)], [0, undefined]);
  });
});

suite('a restore below a default directory that has other data', { skip }, () => {
  const users = '/var/lib/godwit/site/users';
  const files = [savedFile(users, 'saved')];
  function usedMachine(t: TestContext): Machine {
    const machine = new Machine(t);
    machine.put('/var/lib/godwit/godwit.json', '{}');
    machine.put(users, 'other');
    return machine;
  }

  test('the restored files do not move aside with the directory', async t => {
    const restore = withBackup(usedMachine(t), { files, backupFolder: dirname(users) });
    const [, to] = /move +\S+ to (\S+)/.exec(await restore('--yes', '--replace'))!;
    deepEqual([read(users), read(`${to}/site/users`)], ['saved', 'other']);
  });

  test('the data directory is planned as new, even if a link has its name', async t => {
    const machine = usedMachine(t);
    const dataDir = '/var/lib/godwit/data';
    fs.symlinkSync(shared.path('data'), dataDir);
    await rejects(withBackup(machine, { dataDir })(), /nothing was written/);
    match(machine.output, /move .* \/var\/lib\/godwit\/\n/s);
    match(machine.output, /create .* \/var\/lib\/godwit\/data\/ \(the data/);
  });

  test('a failure brings the directory back', async t => {
    const machine = usedMachine(t);
    fs.symlinkSync(machine.folder, machine.path('data.godwit-new'));
    await rejects(withBackup(machine, { files })('--yes', '--replace'), /undone/);
    deepEqual([read(users), fs.readdirSync(machine.path('var/lib'))], ['other', ['godwit']]);
  });

  test('a backup inside the directory is refused', async t => {
    const machine = usedMachine(t);
    withBackup(machine);
    renameSync(machine.path('backup'), '/var/lib/godwit/backup');
    await rejects(machine.setup('--restore', '/var/lib/godwit/backup'), /move the backup/);
  });
});
