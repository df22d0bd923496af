import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { needsNoThread } from './bridge-flows.ts';

const bridge = { url: 'mqtt://far?bridge=true&exactId=true', clientId: 'house' };
const remotes = { far: bridge, other: bridge, plain: { url: 'mqtt://far' } };
const line = { name: 'in', from: 'far:N/#', to: '{topic}' };

for (const [second, expected] of [
  [{ to: 'far:R/{topic.substring(2)}' }, [true, true]],
  [{ to: 'far:{"{"}door' }, [true, true]],
  [{ to: 'far:{topic}', when: 'payload.on' }, [false, false]],
  [{ to: 'far:{payload.room}' }, [false, false]],
  [{ to: 'far:{topic}', everySeconds: 5 }, [false, false]],
  [{ from: 'far:a/#', to: 'other:{topic}' }, [false, false]],
  [{ from: 'other:a/#', to: 'far:{topic}' }, [false, false]],
  [{ to: 'plain:{topic}' }, [true, false]],
  [{ to: 'b/{topic}' }, [true, false]],
] as const) {
  test(`a bridge beside the flow ${JSON.stringify(second)} needs ${expected[0] ? 'no' : 'a'} thread`, () => {
    const flows = [line, { name: 'second', from: 'a/#', ...second }];
    deepEqual(
      flows.map(flow => needsNoThread(flow, { remotes, flows })),
      expected,
    );
  });
}
