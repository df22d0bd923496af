import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Fixture } from './fixture.ts';

test('a fixture closes the client, then the server, and removes the folder last', async () => {
  const fixture = new Fixture();
  const closed: string[] = [];
  const close = async (name: string) => {
    await Promise.resolve();
    closed.push(`${name} ${existsSync(fixture.folder)}`);
  };
  fixture.own({ close: () => close('server') });
  fixture.write('data/file', '');
  fixture.own({ [Symbol.asyncDispose]: () => close('proxy') });
  fixture.own('client', close);
  await Promise.all([fixture.close(), fixture.close()]);
  deepEqual(closed, ['client true', 'proxy true', 'server true']);
  ok(!existsSync(fixture.folder));
});

test('a client that fails to close leaves neither program nor folder behind', async () => {
  const fixture = new Fixture();
  const program = fixture.spawn(process.execPath, [
    fixture.write('a.js', 'process.stdin.resume()'),
  ]);
  const error = new Error('stuck');
  fixture.defer(() => Promise.reject(error));
  await rejects(fixture.close(), { errors: [error] });
  deepEqual([program.isRunning, existsSync(fixture.folder)], [false, false]);
});

test('a fixture whose start fails closes what it has started', async t => {
  const close = t.mock.fn();
  const start = (fixture: Fixture) => {
    fixture.own({ close });
    throw new Error('the port is taken');
  };
  await rejects(new Fixture().setUp(start), /the port is taken/);
  equal(close.mock.callCount(), 1);
});

test('a fixture ends with its test', async t => {
  let file = '';
  await t.test('a written file can name the folder as @/', t => {
    file = new Fixture(t).write('own', '@/own');
    equal(readFileSync(file, 'utf8'), file.replaceAll('\\', '/'));
  });
  ok(!existsSync(file));
});
