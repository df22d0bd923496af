import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from './clock.ts';
import { Serializer } from './serializer.ts';

test('a Serializer runs calls in order, also after one has failed', async () => {
  const serializer = new Serializer();
  const first = Promise.withResolvers<void>();
  const ran: string[] = [];
  const failed = serializer.run(() => first.promise);
  void serializer.run(async () => ran.push('second'));
  const idle = serializer.idle().then(() => ran.push('idle'));
  await new Promise<void>(resolve => systemClock.defer(resolve));
  deepEqual(ran, []);
  first.reject(new Error('first'));
  await rejects(failed, /first/);
  await idle;
  deepEqual(ran, ['second', 'idle']);
});
