import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { memoryPair } from '@godwit/transport';
import { WaitingRoom } from './waiting-room.ts';

const ignore = { onData() {}, onEnd() {}, onDrain() {}, onClose() {} };

test('a waiting room passes on whole input, and drops the oldest, the gone and the silent', async () => {
  const clock = new VirtualClock();
  const served: string[] = [];
  let evicted = 0;
  let hasHome = false;
  const room = new WaitingRoom(clock, 3, () => {
    evicted += 1;
  });
  const [oldest, gone, patient] = Array.from({ length: 4 }, () => {
    const [client, stream] = memoryPair(clock.defer);
    client.open(ignore);
    room.add(stream, fresh => {
      if (hasHome) fresh.open({ ...ignore, onData: chunk => served.push(`${Buffer.from(chunk)}`) });
      return hasHome;
    });
    return client;
  });
  const parts = ['first', 'x'.repeat(5_000), 'last'];
  for (const client of [oldest, gone]) client.write(Buffer.from('abandoned'));
  for (const part of parts) {
    patient.write(Buffer.from(part));
    await clock.settle();
  }
  gone.end();
  await clock.advance(9_000);
  deepEqual([served, evicted], [[], 1]);
  hasHome = true;
  room.retry();
  await clock.advance(1_000);
  equal(served.join(''), parts.join(''));
  equal(evicted, 2);
});
