import { deepEqual, equal, rejects } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { MessageChannel } from 'node:worker_threads';
import { PortCalls } from './port-calls.ts';

const bytes = new Uint8Array([1, 2]);
const far = {
  add: (a: number, b: number) => a + b,
  bytes: () => bytes,
  never: () => new Promise(() => {}),
  refuse() {
    throw Object.assign(new Error('no room'), { code: 'ENOSPC' });
  },
};

function open(t: TestContext): PortCalls<typeof far> {
  const { port1, port2 } = new MessageChannel();
  t.after(() => port1.close());
  new PortCalls(port2, far, method => (method === 'bytes' ? [bytes.buffer] : []));
  return new PortCalls(port1, {});
}

test('a call over a port brings the result, or the error with its code', async t => {
  const calls = open(t);
  equal(await calls.call('add', 1, 2), 3);
  await rejects(calls.call('refuse'), { message: 'no room', code: 'ENOSPC' });
});

test('the memory of a result can be moved instead of copied', async t => {
  deepEqual([...(await open(t).call('bytes'))], [1, 2]);
  equal(bytes.length, 0);
});

test('fail rejects the open calls and all later ones', async t => {
  const calls = open(t);
  const waiting = calls.call('never');
  calls.fail(new Error('gone'));
  await rejects(waiting, /gone/);
  await rejects(calls.call('add', 1, 2), /gone/);
});
