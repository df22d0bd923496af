import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type MessagePort, Worker } from 'node:worker_threads';
import { VirtualClock } from '@godwit/testkit';
import type { FlowJob, FlowPort } from '../run/flow-port.ts';
import { FlowThread } from './flow-thread.ts';
import { FlowThreads } from './flow-threads.ts';

test('flows go to the thread with the fewest runs, but all bridges to the same', async t => {
  const { mock } = t.mock.method(
    Worker.prototype,
    'postMessage',
    (_: unknown, [channel]: MessagePort[]) => channel.close(),
  );
  const threads = new FlowThreads(new VirtualClock(), 3);
  const runs = ['file:///a', 'mqtt://one', 'file:///b', 'mqtts://two', 'file:///c'].map(url =>
    threads.run(
      { flow: { name: url }, source: null, target: { url } } as FlowJob,
      {} as FlowPort,
      AbortSignal.abort(),
    ),
  );
  await Promise.all([...runs, threads.close()]);
  const workers = mock.calls.map(call => call.this);
  deepEqual(
    workers.map(worker => workers.indexOf(worker)),
    [0, 1, 2, 1, 0],
  );
});

test('a thread is saturated after three busy seconds in a row', async t => {
  t.mock.method(Worker.prototype, 'postMessage', (_: unknown, [channel]: MessagePort[]) =>
    channel.close(),
  );
  const loads = [1, 1, 0.5, 1, 0.9, 1];
  t.mock.method(FlowThread.prototype, 'sampleLoad', () => loads.shift());
  const threads = new FlowThreads(new VirtualClock(), 1);
  const runs = ['a', 'b'].map(name =>
    threads.run({ flow: { name } } as FlowJob, {} as FlowPort, AbortSignal.abort()),
  );
  const seen = Array.from({ length: loads.length }, () => {
    threads.sample();
    return threads.flowsOnSaturatedThread('a');
  });
  await Promise.all([...runs, threads.close()]);
  deepEqual([seen, threads.flowsOnSaturatedThread('a')], [[0, 0, 0, 0, 0, 2], 0]);
});

test('a plain bridge starts no thread, unless the operator has asked for several', async t => {
  const { mock } = t.mock.method(
    Worker.prototype,
    'postMessage',
    (_: unknown, [channel]: MessagePort[]) => channel.close(),
  );
  const job = {
    flow: { name: 'f', from: 'a', to: 'b' },
    source: null,
    target: null,
    needsNoThread: true,
  };
  for (const count of [1, 2]) {
    const threads = new FlowThreads(new VirtualClock(), count);
    await threads.run(job as FlowJob, {} as FlowPort, AbortSignal.abort());
    await threads.close();
    equal(mock.callCount(), count - 1);
  }
});
