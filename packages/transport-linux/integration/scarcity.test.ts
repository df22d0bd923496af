/** What happens when file descriptors run out, and when the thread of the sockets ends. */
import { equal, ok } from 'node:assert/strict';
import { once } from 'node:events';
import { readdir } from 'node:fs/promises';
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { Fixture } from '@godwit/testkit/fixture';
import { nativeMissing } from '@godwit/transport-linux';

const skip = nativeMissing() ?? false;
const program = new URL('programs/echo-server.ts', import.meta.url);
const host = '127.0.0.1';

/** A client that has sent one byte. */
function greet(fixture: Fixture, port: number): Socket {
  const socket = connect({ host, port });
  fixture.defer(() => socket.destroy());
  socket.write('x');
  return socket;
}

test('who cannot be accepted for want of files waits until there are some', { skip }, async t => {
  const fixture = new Fixture(t);
  const node = [process.execPath, '--conditions=godwit-source', program.pathname];
  const child = fixture.spawn('sh', ['-c', 'ulimit -n 64; exec "$@"', 'sh', ...node]).process;
  child.stderr.pipe(process.stderr);
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const next = async (): Promise<string> => String((await lines.next()).value);
  const port = Number(await next());
  const clients = Array.from({ length: 100 }, () => greet(fixture, port));
  const answered = clients.map(client => once(client, 'data'));
  equal(await next(), 'EMFILE');
  // Each that has its answer makes room for another.
  await Promise.all(answered.map((answer, at) => answer.then(() => clients[at].end())));
  const again = greet(fixture, port);
  await once(again, 'data');
});

test("Node's listener reports the last file descriptor and recovers", { skip }, async t => {
  const fixture = new Fixture(t);
  const node = [process.execPath, '--conditions=godwit-source', program.pathname, 'node-driver'];
  const child = fixture.spawn('sh', ['-c', 'ulimit -n 64; exec "$@"', 'sh', ...node]).process;
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const port = Number((await lines.next()).value);
  const clients = Array.from({ length: 100 }, () => greet(fixture, port).on('error', () => {}));
  const closed = clients.map(client => new Promise(done => client.resume().on('close', done)));
  equal((await lines.next()).value, 'EMFILE');
  for (const client of clients) client.end();
  await Promise.all(closed);
  const again = greet(fixture, port);
  await once(again, 'data');
});

test('connections end with their thread, and leave no file open', { skip }, async t => {
  const fixture = new Fixture(t);
  const before = (await readdir('/proc/self/fd')).length;
  const worker = new Worker(program, { execArgv: ['--conditions=godwit-source'] });
  fixture.defer(() => worker.terminate());
  const [port] = await once(worker, 'message');
  const clients = Array.from({ length: 50 }, () => greet(fixture, Number(port)));
  await Promise.all(clients.map(client => once(client, 'data')));
  ok((await readdir('/proc/self/fd')).length >= before + 2 * clients.length);
  const ended = clients.map(client => once(client, 'close'));
  await worker.terminate();
  await Promise.all(ended);
  const refused = connect({ host, port: Number(port) });
  const [error] = await once(refused, 'error');
  equal(error.code, 'ECONNREFUSED');
  equal((await readdir('/proc/self/fd')).length, before);
});
