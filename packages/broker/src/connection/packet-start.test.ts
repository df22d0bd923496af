import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { encodePacket, PacketType } from '@godwit/protocol';
import * as fc from 'fast-check';
import { publishOf } from '../testing/test-broker.ts';
import { announcedBytes, oversizedPublish } from './packet-start.ts';

const payloadBytesMax = 200;

test('each start of a PUBLISH is oversized once it shows a payload above the limit', async () => {
  const shape = fc.record({
    version: fc.constantFrom(4, 5),
    qos: fc.constantFrom(0, 1, 2),
    topicBytes: fc.integer({ min: 1, max: 300 }),
    payloadBytes: fc.constantFrom(0, 200, 201, 400),
    contentType: fc.constantFrom(undefined, 'x'.repeat(150)),
  });
  const property = fc.property(shape, ({ version, qos, topicBytes, payloadBytes, contentType }) => {
    const fields = { qos, packetId: qos, properties: version === 5 ? { contentType } : undefined };
    const [whole, packet] = [payloadBytes, 0].map(
      length =>
        encodePacket(publishOf('t'.repeat(topicBytes), 'x'.repeat(length), fields), version)!,
    );
    for (let length = 3; length <= whole.length; length += 1) {
      const start = whole.subarray(0, length);
      const missingBytes = whole.length - length;
      const isOversized = payloadBytes > payloadBytesMax && missingBytes <= payloadBytes;
      equal(announcedBytes(start), whole.length);
      deepEqual(
        oversizedPublish(start, version === 5, payloadBytesMax),
        isOversized ? { packet: Buffer.from(packet), payloadBytes, missingBytes } : null,
      );
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});

test('no other packet is taken for an oversized PUBLISH', () => {
  const bytes = encodePacket(publishOf('t', 'x'.repeat(400)), 4)!;
  for (const type of Object.values(PacketType)) {
    bytes[0] = type << 4;
    equal(oversizedPublish(bytes, false, payloadBytesMax) !== null, type === PacketType.publish);
  }
});
