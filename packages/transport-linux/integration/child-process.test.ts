import { equal } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { Fixture } from '@godwit/testkit/fixture';
import type { ByteStream } from '@godwit/transport';
import { attachSocket, nativeMissing, socketPair } from '../src/index.ts';

function opened(fd: number, onEvent: (event: string) => void = () => {}): ByteStream {
  const stream = attachSocket({ fd, remoteAddress: '', remotePort: 0 });
  const onData = (chunk: Uint8Array): void => onEvent(Buffer.from(chunk).toString());
  stream.open({
    onData,
    onEnd: () => onEvent('end'),
    onDrain() {},
    onClose: () => onEvent('close'),
  });
  return stream;
}

test("a closed socket that a child process holds does not disturb its number's next owner", {
  skip: nativeMissing() ?? false,
}, async t => {
  const fixture = new Fixture(t);
  const old = socketPair();
  const child = spawn('cat', { stdio: ['pipe', 'ignore', 'ignore', old[0]] });
  const exited = once(child, 'close');
  fixture.defer(() => {
    child.stdin!.end();
    return exited;
  });
  await once(child, 'spawn');
  for (const stream of old.map(fd => opened(fd))) stream.destroy();
  // The system hands out the lowest free numbers, which may be lower than those just closed.
  const fds: number[] = [];
  while (!fds.includes(old[0])) fds.push(...socketPair());
  const first = Promise.withResolvers<string>();
  const streams = fds.map(fd => opened(fd, fd === old[0] ? first.resolve : undefined));
  fixture.defer(() => {
    for (const stream of streams) stream.destroy();
  });
  for (let turn = 0; turn < 3; turn += 1) await new Promise<void>(done => systemClock.defer(done));
  streams[fds.indexOf(old[0]) ^ 1].write(Buffer.from('healthy'));
  equal(await first.promise, 'healthy');
});
