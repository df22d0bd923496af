/** From `setup --backup` to `setup --restore`, in this process and without a service. */
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { readConfig, Server } from '@godwit/server';
import { verifyStore } from '@godwit/server/data';
import { backupTableIn, readInstallation } from '@godwit/server/internal';
import { Fixture } from '@godwit/testkit/fixture';
import type { CliCommand } from '../cli-command.ts';
import { setupCommand } from '../commands/setup.ts';
import { storeCommand } from '../commands/store.ts';
import { planRestore, stepsOf } from './restore-plan.ts';

const read = (file: string): string => fs.readFileSync(file, 'utf8');

function installed(t: TestContext) {
  const site = new Fixture(t);
  fs.mkdirSync(site.path('etc'));
  fs.chmodSync(site.path('etc'), 0o751);
  const key = site.write('etc/ca-key.pem', 'the key of the authority');
  fs.chmodSync(key, 0o640);
  fs.utimesSync(key, 1000, 1000);
  const file = site.write(
    'etc/godwit.toml',
    'admin.port = 0\nlisteners = [{ port = 0 }]\n[storage]\ndataDir = "@/data"\n',
  );
  /** Resolves with what the command has printed. */
  async function run(command: CliCommand, ...args: string[]): Promise<string> {
    let output = '';
    const write = process.stdout.write.bind(process.stdout);
    // The test runner's own reports are bytes, and must pass.
    const { mock } = t.mock.method(process.stdout, 'write', (text: string | Uint8Array) => {
      if (typeof text !== 'string') return write(text);
      output += text;
      return true;
    });
    try {
      command.parser.exitOverride().parse(args, { from: 'user' });
      equal(await command.run(), 0);
      return output;
    } finally {
      mock.restore();
    }
  }
  const schedule = (...args: string[]) =>
    run(setupCommand(), '--dir', site.path('etc'), '--backup', site.path('usb'), ...args);
  return { site, key, file, run, schedule };
}

async function backedUp(t: TestContext) {
  const { site, key, file, run, schedule } = installed(t);
  await (await Server.start(await readConfig({ file }), { write() {} })).close();
  await schedule('--backup-secrets=plain');
  const [data, backup, root] = ['data', 'copy', 'new'].map(name => site.path(name));
  await run(storeCommand(), 'backup', data, backup, '-c', file);
  const restore = (...args: string[]) =>
    run(setupCommand(), '--restore', backup, '--root', root, ...args);
  return { site, key, file, run, data, backup, root, restore };
}

const skip = process.platform === 'win32' && 'a rehearsal needs the paths and modes of Unix';

suite('backups of the installation', { skip }, () => {
  test('a schedule is encrypted unless told otherwise, and shows its key once', async t => {
    const { site, key, file, schedule } = installed(t);
    const setting = () => backupTableIn(read(file)).installation;
    match(
      await schedule(),
      /key: AGE-SECRET.*Write it down.*Without it.*keys, encrypted.*same disk.*Restart/s,
    );
    const publicKey = setting()!;
    const copies = read(site.path('etc/backup-copies.json'));
    ok(copies.includes(publicKey) && copies.includes(key) && !copies.includes(btoa(read(key))));
    equal(fs.statSync(site.path('usb')).mode & 0o777, 0o700);
    doesNotMatch(await schedule(), /AGE-SECRET/);
    equal(setting(), publicKey);
    match(await schedule('--backup-secrets=plain'), /NOT encrypted/);
    await schedule();
    equal(setting(), 'plain');
    match(await schedule('--backup-secrets=none'), /only the data/);
    equal(setting(), undefined);
  });

  test('a schedule that fails leaves the configuration as it was', async t => {
    const { site, key, file, schedule } = installed(t);
    await rejects(schedule('--backup', key), /is a file; expected a folder/);
    fs.appendFileSync(file, 'noSuchKey = 1\n');
    const before = read(file);
    await rejects(schedule(), /noSuchKey.*undone/s);
    equal(read(file), before);
    ok(!fs.existsSync(site.path('etc/backup-copies.json')));
  });

  test('a restore lists all that it writes, and keeps modes and times', async t => {
    const { site, key, run, data, backup, root, restore } = await backedUp(t);
    await rejects(run(storeCommand(), 'backup', data, backup, '--replace'), /add --config/);
    const output = await restore('--yes');
    match(output, /takes these steps.*are restored.*stay paused.*rehearsal/s);
    for (const name of fs.readdirSync(root, { recursive: true, encoding: 'utf8' }))
      if (!name.includes('/data/'))
        match(output, new RegExp(`create .* ${join(root, name)}/?\\s`), name);
    const { mode, mtimeMs } = fs.statSync(root + key);
    deepEqual([read(root + key), mode & 0o777, mtimeMs], [read(key), 0o640, 1_000_000]);
    equal(fs.statSync(root + site.path('etc')).mode & 0o777, 0o751);
    await verifyStore(root + data);
    await rejects(restore('--yes'), /give --yes --replace/);
  });

  test('a restore never writes through a link, and keeps a link to the same content', async t => {
    const { site, key, file, root, restore } = await backedUp(t);
    fs.mkdirSync(root + site.path('etc'), { recursive: true });
    const other = site.write('other', 'mine');
    fs.symlinkSync(other, root + file);
    fs.symlinkSync(key, root + key);
    const leftover = site.write(`new${file}.${'0'.repeat(36)}`, 'a secret');
    await rejects(restore('--yes'), /give --yes --replace/);
    await restore('--yes', '--replace');
    deepEqual([read(root + file), read(other)], [read(file), 'mine']);
    equal(fs.readlinkSync(root + key), key);
    ok(!fs.existsSync(leftover));
  });

  test('a restore that fails puts back the files and links that it has replaced', async t => {
    const { site, key, file, root, restore } = await backedUp(t);
    fs.mkdirSync(root + file, { recursive: true });
    await rejects(restore('--yes', '--replace'), /in the way of a file/);
    fs.rmdirSync(root + file);
    fs.symlinkSync('elsewhere', root + file);
    fs.utimesSync(site.write(`new${key}`, 'mine'), 5, 5);
    site.write('copy/backup.json', '{');
    await rejects(restore('--yes', '--replace'), /backup.json.*undone/s);
    deepEqual(fs.readdirSync(root + site.path('etc')), ['ca-key.pem', 'godwit.toml']);
    deepEqual([read(root + key), fs.statSync(root + key).mtimeMs], ['mine', 5000]);
    equal(fs.readlinkSync(root + file), 'elsewhere');
  });

  test('a service keeps its unit only if the program exists, and only known owners', async t => {
    const { backup, root } = await backedUp(t);
    const saved = await readInstallation(backup, async () => '');
    const planFor = (program: string, service = true) => {
      const unit = {
        ...saved.files[0],
        path: '/etc/systemd/system/godwit.service',
        content: btoa(`ExecStart="${program}" serve`),
        owner: 'godwit',
        group: 'gone',
      };
      return planRestore({ ...saved, units: ['godwit.service'], files: [unit] }, { root, service });
    };
    const plan = planFor(process.execPath);
    deepEqual([plan.files[0].owner, plan.files[0].group], ['godwit', 'godwit']);
    match(JSON.stringify(stepsOf(plan)), /add the user godwit.*enable godwit.service/);
    deepEqual(planFor('/no/such/program').files, []);
    deepEqual(planFor(process.execPath, false).files, []);
  });
});

test('a backup by hand has the whole installation, or fails', { skip }, async t => {
  const { site, key, file, run, data, backup } = await backedUp(t);
  const copy = (from: string, ...args: string[]) =>
    run(storeCommand(), 'backup', from, site.path('second'), '--replace', ...args);
  const savedDataDir = async () =>
    (await readInstallation(site.path('second'), async () => '')).dataDir;
  await copy(backup, '-c', file);
  equal(await savedDataDir(), data);
  await copy(backup);
  fs.renameSync(data, site.path('moved'));
  await copy(site.path('moved'), '-c', file);
  equal(await savedDataDir(), site.path('moved'));
  await rejects(
    copy(backup, '-c', site.write('bare.toml', '')),
    /lacks storage.backup.installation/,
  );
  fs.rmSync(key);
  fs.mkdirSync(key);
  await rejects(copy(backup, '-c', file), /cannot save .*ca-key.pem/);
});

test('an interrupted backup keeps its installation too', { skip }, async t => {
  const { site, run, data, backup } = await backedUp(t);
  const target = site.path('interrupted');
  fs.cpSync(backup, join(target, 'import.moving'), { recursive: true });
  site.write('interrupted/import.unfinished', '');
  await rejects(run(storeCommand(), 'backup', data, target, '--replace'), /add --config/);
});
