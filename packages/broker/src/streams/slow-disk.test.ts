import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { HandEngine } from '../testing/hand-engine.ts';
import { published } from '../testing/mesh-clients.ts';
import { publishOf, testBroker } from '../testing/test-broker.ts';

test('publishers of a stream wait while its files are far behind, and others do not', async t => {
  const engine = new HandEngine(true);
  const disk = Promise.withResolvers<void>();
  const open = engine.streams.open.bind(engine.streams);
  t.mock.method(engine.streams, 'open', async (...options: Parameters<typeof open>) => {
    const stream = await open(...options);
    const append = stream.append.bind(stream);
    stream.append = (...args) => disk.promise.then(() => append(...args));
    return stream;
  });
  const world = testBroker({ engine, streams: [{ name: 'readings', filter: 'site/#' }] });
  await world.settle();
  const large = {
    topic: 'site/a',
    payload: Buffer.alloc(1024 ** 2),
    qos: 1,
    retain: false,
  } as const;
  await Promise.all([world.broker.publishDurably(Array(49).fill(large)), world.settle()]);

  const [client, other] = [await world.connected(), await world.connected()];
  client.send(publishOf('site/b', 'waits', { qos: 2 }));
  let isDurable = false;
  void world.broker.publishDurably([large]).then(() => {
    isDurable = true;
  });
  await client.expectNothing();
  assert.ok((await published(other, 'elsewhere', 'passes')) < 0x80);
  assert.equal(isDurable, false);

  disk.resolve();
  await client.expect({ type: PacketType.pubrec, reasonCode: 0 });
  await world.settle();
  assert.equal(isDurable, true);
  assert.equal(world.broker.streams.list()[0].messages, 51);
});
