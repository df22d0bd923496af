import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PagePayload } from './page-payload.ts';

test('reads as a Buffer does', () => {
  const bytes = Buffer.from('{"a":"é"}');
  const payload = new PagePayload(bytes);
  assert.equal(`${payload}`, '{"a":"é"}');
  assert.deepEqual(JSON.parse(payload as unknown as string), { a: 'é' });
  for (const encoding of ['utf8', 'UTF-8', 'hex', 'base64'] as const) {
    assert.equal(payload.toString(encoding), bytes.toString(encoding as BufferEncoding));
  }
  assert.throws(() => payload.toString('latin1'), /expected utf8, hex or base64/);
});
