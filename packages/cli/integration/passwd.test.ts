/** `godwit passwd` as scripts use it. */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { constants, open, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, suite, test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { godwit, launcher } from './harness.ts';

suite('godwit passwd', { timeout: 900_000 }, () => {
  const { folder } = new Fixture({ after });
  const users = join(folder, 'users');

  async function passwd(input: string, ...args: readonly string[]): Promise<[number, string]> {
    const { code, stderr } = await godwit('passwd', ...args).input(input).outcome;
    return [code ?? -1, stderr.replaceAll(`${folder}/`, '')];
  }

  test('passwd adds, changes and removes users, and leaves other lines alone', async () => {
    deepEqual(await passwd('engine\nignored\n', '-c', users, 'ada'), [0, '']);
    equal((await stat(users)).mode & 0o777, 0o600);
    await writeFile(users, `# mine\n${await readFile(users, 'utf8')}`, { mode: 0o640 });
    deepEqual(await passwd('', '-b', '--scram', users, 'bob', 'builder'), [0, '']);
    const first = await readFile(users, 'utf8');
    match(first, /^# mine\nada:\$argon2id\$\S+\nbob:SCRAM-SHA-256\$600000:\S+\n$/);
    deepEqual(await passwd('new\n', users, 'bob'), [0, '']);
    const second = await readFile(users, 'utf8');
    match(second, /^# mine\nada:\$argon2id\$\S+\nbob:\$argon2id\$\S+\n$/);
    equal(second.split('\n')[1], first.split('\n')[1]);
    deepEqual(await passwd('', '-D', users, 'ada'), [0, '']);
    match(await readFile(users, 'utf8'), /^# mine\nbob:\S+\n$/);
  });

  test('passwd writes to a named pipe, and does not replace it', {
    skip: process.platform === 'win32',
  }, async () => {
    const pipe = join(folder, 'pipe');
    execFileSync('mkfifo', [pipe]);
    const reader = await open(pipe, constants.O_RDONLY | constants.O_NONBLOCK);
    deepEqual(await passwd('engine\n', '-c', pipe, 'ada'), [0, '']);
    const text = await reader.readFile('utf8');
    await reader.close();
    match(text, /^ada:\$argon2id/);
    ok((await stat(pipe)).isFIFO());
  });

  test('passwd prints the entry if the file is -', async () => {
    const { code, stdout } = await godwit('passwd', '-', 'ada').input('engine\n').outcome;
    deepEqual([code, /^ada:\$argon2id\$\S+\n$/.test(stdout)], [0, true]);
  });

  test('an admin signs in with the line that the error about passwordHash advises', async t => {
    const fixture = new Fixture(t);
    const port = await freePort();
    const configWith = (hash: string): string =>
      fixture.write(
        'godwit.toml',
        `admin.port = ${port}\n[[admin.users]]\nname = "ada"\nscopes = ["read"]\npasswordHash = ${JSON.stringify(hash)}`,
      );
    const { stderr } = await godwit('config', 'check', configWith('engine')).outcome;
    const [, advised] = /"godwit (.*)"/.exec(stderr)!;
    const { stdout: line } = await godwit(...advised.split(' ')).input('engine\n').outcome;
    const serve = [launcher, 'serve', '--port', '0', '-c', configWith(line)];
    await fixture.spawn(process.execPath, serve).says(new RegExp(`:${port}`));
    const status = [
      launcher,
      'ctl',
      'status',
      '--user',
      'ada',
      '--url',
      `http://127.0.0.1:${port}`,
    ];
    const env = { GODWIT_ADMIN_PASSWORD: 'engine' };
    equal((await fixture.spawn(process.execPath, status, { env }).outcome).code, 0);
  });

  test('the command that a closed container advises keeps the existing users', async t => {
    const fixture = new Fixture(t);
    const file = fixture.path('users');
    const env = { GODWIT_START_CLOSED: 'true' };
    const serving = fixture.spawn(process.execPath, [launcher, 'serve', '--port', '0'], { env });
    const advised = await serving.says(/"godwit passwd (.*?) NAME/);
    const args = advised.split(' ').map(word => word.replace('/etc/godwit/users', file));
    ok(args.includes(file));
    deepEqual(await passwd('engine\n', '-c', ...args, 'ada'), [0, '']);
    deepEqual(await passwd('builder\n', ...args, 'bob'), [0, '']);
    match(await readFile(file, 'utf8'), /^ada:\S+\nbob:\S+\n$/);
  });

  test('passwd refuses wrong arguments in one line, and leaves the file unchanged', async () => {
    await writeFile(users, '');
    const cases: [string, string[], string][] = [
      ['', ['-D', users, 'eve'], 'users has no user "eve"'],
      ['x\n', [join(folder, 'none'), 'eve'], 'there is no none; -c makes it'],
      ['x\n', [users, 'a:b'], 'user "a:b" has a colon or a control character'],
      ['', [users, 'eve'], 'no password was given on standard input'],
      ['', ['-b', users, 'eve'], 'give both -b and a password argument, or neither'],
      ['', [users, 'eve', 'x'], 'give both -b and a password argument, or neither'],
      ['', ['-D', '-c', users, 'eve'], '-D cannot be combined with other options'],
    ];
    for (const [input, args, message] of cases) {
      deepEqual(await passwd(input, ...args), [1, `godwit passwd: ${message}\n`]);
    }
    equal(await readFile(users, 'utf8'), '');
  });
});
