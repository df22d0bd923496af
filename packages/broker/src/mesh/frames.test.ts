import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodePacket } from '@godwit/protocol';
import { SeededRandom } from '@godwit/testkit';
import { memoryPair } from '@godwit/transport';
import { published, textsAt } from '../testing/mesh-clients.ts';
import { type MeshWorld, meshWorld } from '../testing/mesh-world.ts';
import { publishOf, subscribe } from '../testing/test-broker.ts';
import {
  crossingHeadBytes,
  Kind,
  Lane,
  meshProtocol,
  writeForwarded,
  writeParcel,
} from './wire/frames.ts';

function frame(kind: Kind, body: Uint8Array): Buffer {
  const bytes = Buffer.concat([Buffer.of(0, 0, 0, 0, kind), body]);
  bytes.writeUInt32LE(body.length);
  return bytes;
}

function forwarded(number: number, fields: unknown, text: string): Buffer {
  const packets = encodePacket(publishOf('t', text, { qos: 1 }), 5)!;
  const envelope = JSON.stringify(fields);
  const body = Buffer.alloc(crossingHeadBytes + envelope.length + packets.length);
  writeForwarded(body, 0, {
    lane: Lane.stored,
    number,
    ageMs: 0,
    envelope,
    withProperties: true,
    packets,
  });
  return frame(Kind.forwarded, body);
}

const hello = { protocol: meshProtocol, from: 'a', to: 'b', leaseMs: 3000 };

/** What home a might send. `vary` may replace any part of the JSON. */
function conversation(vary: (value: unknown) => unknown): Buffer {
  const parcel = (kind: Kind, head: unknown, ...blocks: Uint8Array[]): Buffer =>
    frame(kind, writeParcel(vary(head), blocks));
  const services = ['$retained', '$retained-end', '$move-batch', '$move-quiet', '$drain'];
  return Buffer.concat([
    frame(Kind.time, new Uint8Array(6)),
    parcel(Kind.hello, hello),
    parcel(Kind.map, 1, Buffer.from('{}')),
    parcel(Kind.filters, [['f/+', 7]]),
    parcel(Kind.members, [[1, 27, 0, '$share/g/t', 'm', 1]]),
    parcel(Kind.retainedFull, [5]),
    parcel(Kind.resume, { stored: 0, memory: 0 }),
    parcel(Kind.ping, 1),
    parcel(Kind.pong, 0),
    frame(Kind.direct4, encodePacket(publishOf('t', 'direct'), 4)!),
    forwarded(1, vary({ plain: true, keep: 3, publisher: 'p' }), 'numbered'),
    forwarded(1, { plain: true }, 'duplicate'),
    forwarded(2, vary({ groups: [['$share/g/t', 1]], hops: 1, except: [] }), 'shared'),
    frame(Kind.confirm, new Uint8Array(12)),
    parcel(Kind.rewind, null),
    parcel(Kind.answer, [99, 'error']),
    ...services.map(name => parcel(Kind.request, [1, name], writeParcel(vary(['#', 0])))),
  ]);
}

async function sendToB(world: MeshWorld, bytes: Uint8Array, chunkBytes: number): Promise<void> {
  const [near, far] = memoryPair(world.clock.defer);
  near.open({ onData() {}, onEnd() {}, onDrain() {}, onClose() {} });
  world.brokers.get('b')!.mesh!.accept(far);
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    near.write(bytes.subarray(at, at + chunkBytes));
    await world.clock.settle();
  }
  near.destroy();
}

async function homeWithSubscriber(filter: string) {
  const world = await meshWorld(['a', 'b']);
  const subscriber = await world.lasting(world.keyOn('b', 's'));
  await subscribe(subscriber, filter);
  world.crash('a');
  return { world, subscriber };
}

test('frames mean the same however the stream splits them', async () => {
  const { world, subscriber } = await homeWithSubscriber('t');
  for (const chunkBytes of [1, 7, 100, 10_000]) {
    await sendToB(
      world,
      conversation(value => value),
      chunkBytes,
    );
    assert.deepEqual(await textsAt(subscriber), ['direct', 'numbered']);
  }
});

test('a hello that does not fit is refused with its cause', async () => {
  const { world } = await homeWithSubscriber('t');
  await sendToB(world, frame(Kind.hello, writeParcel({ ...hello, leaseMs: 5 })), 1000);
  assert.match(world.warnings.at(-1)!, /leaseMs = 5, not 3000/);
});

test('damaged frames end at most their link', async () => {
  const random = new SeededRandom(26);
  const vary = (value: unknown): unknown => {
    if (random.chance(0.02)) return random.pick([null, -1, 1e300, 0.5, '', '#/', [], [[]], {}]);
    if (Array.isArray(value)) return value.map(vary);
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, vary(part)]));
  };
  const { world, subscriber } = await homeWithSubscriber('afterwards');
  for (let round = 0; round < 1000; round += 1) {
    const bytes = conversation(vary);
    for (let flips = random.int(0, 2); flips > 0; flips -= 1)
      bytes[random.int(0, bytes.length - 1)] = random.int(0, 255);
    await sendToB(world, bytes, random.int(300, 2000));
  }
  assert.ok(new Set(world.warnings).size > 20);
  await world.heal();
  await published(await world.connected(world.keyOn('a', 'p')), 'afterwards', 'works');
  assert.deepEqual(await textsAt(subscriber), ['works']);
});
