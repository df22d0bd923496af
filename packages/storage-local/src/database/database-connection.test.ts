import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { RecordTable } from '@godwit/storage/adapter';
import { VirtualClock } from '@godwit/testkit';
import { DatabaseConnection } from './database-connection.ts';

function world() {
  const clock = new VirtualClock();
  const events: string[] = [];
  const risks: string[] = [];
  const connect = async (): Promise<RecordTable> => {
    events.push('connect');
    const close = (): number => events.push('close');
    return { inspect: async () => ({ risks, roomBytes: 7 }), close } as never;
  };
  const database = new DatabaseConnection({ clock, acceptsLoss: false, connect });
  return { clock, events, risks, database };
}

test('a silent connection is replaced, and the next one gets more time', async () => {
  const { clock, events, database } = world();
  for (const timeoutMs of [2500, 4900]) {
    const message = `no answer within ${timeoutMs} ms`;
    const call = database.call(() => new Promise(() => {}));
    const failed = rejects(call, { message, needsOperator: false });
    await clock.advance(0);
    await clock.advance(timeoutMs);
    await failed;
  }
  deepEqual(events, ['connect', 'close', 'connect', 'close']);
});

test('a close does not wait for a server that is silent at the handshake', async () => {
  const clock = new VirtualClock();
  const connect = (): Promise<RecordTable> => new Promise(() => {});
  const database = new DatabaseConnection({ clock, acceptsLoss: false, connect });
  const call = database.call(async () => {});
  await clock.advance(0);
  database.close();
  await rejects(call, /closed/);
});

test('a setting that changes while the connection lasts is noticed, as at each new connection', async () => {
  const { clock, events, risks, database } = world();
  const call = (): Promise<number> => database.call(async () => database.roomBytes);
  equal(await call(), 7);
  risks.push('fsync is off');
  await clock.advance(1000);
  for (const _ of [1, 2]) await rejects(call(), { message: /fsync is off/, needsOperator: true });
  risks.length = 0;
  equal(await call(), 7);
  database.close();
  equal(events.at(-1), 'close');
  await rejects(call(), /closed/);
});

test('the free room is asked for again after four megabytes', async () => {
  const { database } = world();
  const call = (): Promise<number> => database.call(async () => database.roomBytes);
  await call();
  database.noteWritten(2 * 1024 ** 2);
  equal(await call(), 7 - 2 * 1024 ** 2);
  database.noteWritten(2 * 1024 ** 2);
  equal(await call(), 7);
});
