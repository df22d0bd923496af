import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { Fixture } from '@godwit/testkit/fixture';
import type { ByteStream } from '@godwit/transport';
import { byteStreamContract } from '@godwit/transport/contract';
import { nativeMissing } from '../src/load-sockets.ts';
import { attachSocket, type DetachedSocket, detachSocket, socketPair } from '../src/move-socket.ts';

const skip = process.env.CI === undefined && (nativeMissing() ?? false);

function streamPair(): ByteStream[] {
  return socketPair().map(fd => attachSocket({ fd, remoteAddress: '', remotePort: 0 }));
}

if (!skip) {
  byteStreamContract('socket pair', async () => {
    const [near, far] = streamPair();
    return { near, far, close: async () => {} };
  });
}

const echo = `
  const { socket, unread, url } = require('node:worker_threads').workerData;
  import(url).then(({ attachSocket }) => {
    const stream = attachSocket(socket, unread);
    stream.open({ onData: chunk => stream.write(chunk.slice()) });
  });`;

test('a socket moves to a thread with its unread bytes, and closes with it', { skip }, async t => {
  const fixture = new Fixture(t);
  const [near, far] = streamPair();
  for (const stream of [near, far]) fixture.defer(() => stream.destroy());
  const moved = Promise.withResolvers<{ socket: DetachedSocket | null; unread: Uint8Array }>();
  const fail = (): void => assert.fail('a detached stream called a handler');
  far.open({
    onData: chunk => moved.resolve({ socket: detachSocket(far), unread: chunk.slice() }),
    ...{ onEnd: fail, onDrain: fail, onClose: fail },
  });
  near.write(Uint8Array.of(1, 2));
  const workerData = {
    ...(await moved.promise),
    url: import.meta.resolve('../src/move-socket.ts'),
  };
  assert.equal(detachSocket(far), null);
  far.destroy();
  near.write(Uint8Array.of(3));
  const execArgv = ['--conditions=godwit-source'];
  const worker = new Worker(echo, { eval: true, workerData, execArgv });
  fixture.defer(() => worker.terminate());
  const echoed: number[] = [];
  await new Promise(onClose => {
    const onData = (chunk: Uint8Array): void => {
      if (echoed.push(...chunk) === 3) void worker.terminate();
    };
    near.open({ onData, onEnd: () => near.end(), onDrain() {}, onClose });
  });
  assert.deepEqual(echoed, [1, 2, 3]);
});

test('a socket cannot be attached twice, or detached with unsent bytes', { skip }, t => {
  const fixture = new Fixture(t);
  const [near, far] = streamPair();
  for (const stream of [near, far]) fixture.defer(() => stream.destroy());
  const socket = detachSocket(far)!;
  const again = attachSocket(socket);
  fixture.defer(() => again.destroy());
  assert.throws(() => attachSocket(socket), { code: 'EBADF' });
  again.cork();
  again.write(Uint8Array.of(1));
  assert.equal(detachSocket(again), null);
});
