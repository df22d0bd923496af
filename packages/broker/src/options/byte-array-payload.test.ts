import { deepEqual, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { subscribe, testBroker } from '../testing/test-broker.ts';

test('plain JavaScript may publish an array of bytes, but no other array', async () => {
  const world = testBroker();
  const client = await world.connected();
  await subscribe(client, 'a');
  world.broker.publish('a', [0, 2, 255] as never);
  deepEqual([...(await client.expect(PacketType.publish)).payload], [0, 2, 255]);
  for (const payload of [[256], [1.5], ['x'], [{}]]) {
    throws(() => world.broker.publish('a', payload as never), /payload: has type object/);
  }
});
