import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FrameReader } from '@godwit/protocol';
import { bytes } from '@godwit/testkit';
import { Lookahead } from './lookahead.ts';

const stream: Uint8Array = Buffer.concat([
  bytes`32 06 00 01 74 00 01 61`, // PUBLISH, which waits
  bytes`40 02 00 07`, // PUBACK
  bytes`32 06 00 01 74 00 02 62`, // PUBLISH
  bytes`c0 00`, // PINGREQ
  bytes`62 02 00 08`, // PUBREL
]);

test('however the bytes come, what need not wait is heard at once, and passed over in its turn', () => {
  for (let split = 8; split <= stream.length; split += 1) {
    const own = new FrameReader(100);
    own.push(stream.subarray(0, split));
    own.next();
    const ahead = new Lookahead(own);
    const heard: number[] = [];
    const scan = (chunk: Uint8Array): void =>
      ahead.scan(chunk, () => heard.push(ahead.reader.header));
    scan(own.rest);
    own.detach();
    scan(stream.subarray(split));
    own.push(stream.subarray(split));
    assert.deepEqual(heard, [0x40, 0xc0, 0x62]);
    const left: number[] = [];
    while (own.next()) if (!ahead.skips(own.header)) left.push(own.header);
    assert.deepEqual(left, [0x32]);
  }
});

test('what is wrong is for its turn, and nothing behind it is heard', () => {
  const own = new FrameReader(100);
  const ahead = new Lookahead(own);
  let heard = 0;
  const count = (): void => {
    heard += 1;
  };
  ahead.scan(bytes`c0 00 c1 00 c0 00`, count);
  ahead.scan(bytes`c0 00`, count);
  assert.equal(heard, 1);
});
