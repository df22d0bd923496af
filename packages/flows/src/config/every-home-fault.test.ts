import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { threadAdvice } from '../host/thread-advice.ts';
import { checkFlows } from './check-flows.ts';

for (const [url, changes, fault] of [
  ['kafka://a', {}, null],
  ['postgres://a/b', {}, null],
  ['mariadb://a/b', { to: 'r:rows/id', existingRows: 'skip' }, null],
  ['https://a', { to: 'r:/' }, null],
  ['nats://a', {}, null],
  ['redis://a', { to: 'r:stream/s' }, null],
  ['redis://a', { to: 'r:hash/s' }, /replaces/],
  ['postgres://a/b', { to: 'r:rows/id' }, /replaces/],
  ['mqtt://a', {}, /only a flow to Kafka/],
  ['kafka://a', { to: 'other' }, /only a flow to Kafka/],
  ['kafka://a', { from: 'r:in' }, /from a remote/],
  ['kafka://a', { from: '$SYS/#' }, /from \$SYS/],
  ['kafka://a', { changed: 'payload' }, /with changed/],
  ['kafka://a', { everySeconds: 1 }, /with everySeconds/],
  ['kafka://a', { from: 'spBv1.0/#', decode: 'sparkplug' }, /sparkplug/],
] as const) {
  test(`everyHome for ${url} with ${JSON.stringify(changes)}`, () => {
    const [remotes, flow] = [{ r: { url } }, { name: 'f', from: 't', to: 'r:rows', ...changes }];
    deepEqual(checkFlows({ remotes, flows: [flow] }), []);
    const faults = checkFlows({ remotes, flows: [{ ...flow, everyHome: true }] });
    match(faults.map(({ message }) => message).join(), fault ?? /^$/);
    match(threadAdvice(flow, { remotes }, 1), fault ? /busy; divide/ : /busy; set everyHome/);
    match(
      threadAdvice({ ...flow, everyHome: true }, { remotes }, 2),
      /threads.flows, or add homes/,
    );
  });
}
