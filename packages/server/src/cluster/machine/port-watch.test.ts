import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { closedPortsProblem, PortWatch } from './port-watch.ts';

const b = { name: 'b', link: '10.0.0.2:1884', server: 'b-1', state: 'member' } as const;
const all = [1884, 1885, 1886, 1887];

test('a port that stays closed on a running machine is named, and a dead machine is not', async () => {
  const cases = [
    ...all.map(port => [[port], true, false, `port ${port}`] as const),
    [all, true, true, 'ports 1884, 1885, 1886, 1887'],
    [all, true, false, null],
    [[1884], false, false, null],
  ] as const;
  for (const [ports, isFormed, isHeard, named] of cases) {
    let closed: readonly number[] = ports;
    const watch = new PortWatch(async ({ port }) => !closed.includes(port));
    const round = async (): Promise<string> => {
      await watch.check([b], isFormed, () => isHeard);
      return watch.closed.map(one => closedPortsProblem(one).message).join();
    };
    const text =
      named && `cannot connect to ${named} of machine b at 10.0.0.2, although it is running`;
    deepEqual([await round(), await round(), await round()], ['', '', text ?? '']);
    closed = [];
    deepEqual([await round(), watch.hasFailures], ['', false]);
  }
});
