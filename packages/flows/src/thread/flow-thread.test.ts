import { rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import type { FlowJob, FlowPort } from '../run/flow-port.ts';
import { FlowThread } from './flow-thread.ts';

function jobTo(to: string): FlowJob {
  const flow = { name: 'f', from: 'a', to };
  return { flow, source: null, target: null, brokerId: 'b', hasWayBack: false };
}

test('when the thread dies all its runs fail, and the next run gets a new thread', async t => {
  const fixture = new Fixture(t);
  const thread = fixture.own(new FlowThread(new VirtualClock()));
  const start = (to: string) => {
    const stop = new AbortController();
    const { promise: connected, resolve } = Promise.withResolvers<void>();
    const port: Partial<FlowPort> = {
      report: async () => resolve(),
      rewind: () => new Promise(() => {}),
    };
    return { stop, connected, ended: thread.run(jobTo(to), port as FlowPort, stop.signal) };
  };
  const healthy = start('b');
  await healthy.connected;
  // A rule that was never checked throws where nothing catches it.
  const runs = [healthy, start('{')];
  await Promise.all(
    runs.map(({ ended }) => rejects(ended, /thread of the flows ended.*never closed/)),
  );
  const next = start('b');
  await next.connected;
  next.stop.abort();
  await next.ended;
});
