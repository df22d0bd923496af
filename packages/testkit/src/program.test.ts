import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, until } from './eventually.ts';
import { Program } from './program.ts';

test('a Program gives its lines, its output and its exit code', async () => {
  const script = `const word = fs.readFileSync(0, 'utf8').trim();
    console.log('one'); console.log(word, process.env.NAME); console.error('late');
    process.exitCode = 3;`;
  const program = new Program(process.execPath, ['-e', script], { env: { NAME: 'bird' } }).input(
    'two\n',
  );
  equal(await program.line(/two/), 'two bird');
  equal(await program.says(/l(at)e/), 'at');
  deepEqual(await program.outcome, { code: 3, stdout: 'one\ntwo bird\n', stderr: 'late\n' });
  await rejects(program.line(/one/), /ended without/);
  await rejects(program.finish(), /ended \(3\)\nlate/);
});

test('a Program that cannot start says why', async () => {
  // A bare name would fail with EACCES if the PATH has a folder that this user cannot enter.
  match((await new Program('./no-such-program', []).ended).message, /ENOENT/);
});

test('eventually waits for no error, and until for a truthy value', async () => {
  let count = 0;
  await eventually(() => equal(++count, 3));
  equal(await until(() => ++count > 4 && count), 5);
  await rejects(
    until(() => undefined, 0),
    /waited in vain/,
  );
});
