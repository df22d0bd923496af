import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import type { Client } from '@godwit/client';
import { VirtualClock } from '@godwit/testkit';
import { StateMirror } from './state-mirror.ts';

/** The topic has the value `old` here. `|` stands for the end of the remote's backlog and repeats. */
for (const [name, sent, expected] of [
  ['an unchanged value', 'old |', ''],
  ['an unchanged value that comes late', '| old', ''],
  ['a change with QoS 0', 'new |', 'new'],
  ['a queued change and its repeat', 'new new |', 'new'],
  ['a queued change that QoS 0 has undone', 'new old |', 'new old'],
  ['an unchanged value that is published again', 'old | old', 'old'],
  ['a changed value that is published again', 'new | new', 'new new'],
]) {
  test(`of ${name}, a mirror passes ${expected || 'nothing'}`, async () => {
    const value = { topic: 't', checksum: crc32('old', crc32('t')), isCopy: true, setAtMs: 0 };
    const state = {
      values: async () => [value],
      backlogs: async () => [],
      ownWrites: async () => [],
      async offer() {},
    };
    const flow = { name: 'f', brokerId: 'b', clock: new VirtualClock(), state };
    const mirror = (await StateMirror.open(flow))!;
    const answer = Promise.withResolvers<void>();
    const client = { server: { sessionPresent: true }, unsubscribe: () => answer.promise };
    mirror.begin(client as unknown as Client, true);
    const passed: string[] = [];
    for (const text of sent.split(' ')) {
      const record = { topic: 't', payload: Buffer.from(text), retain: true, properties: {} };
      if (text === '|') {
        answer.resolve();
        await answer.promise;
      } else if (mirror.take(record) !== null) passed.push(text);
    }
    deepEqual(passed.join(' '), expected);
  });
}
