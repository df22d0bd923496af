import assert from 'node:assert/strict';
import { test } from 'node:test';
import { certificateState } from './certificates.ts';

const dayMs = 86_400_000;

for (const [lifetime, day, state] of [
  [365, -1, 'not yet valid'],
  [365, 336, 'valid'],
  [365, 338, 'expiring'],
  [365, 365.001, 'expired'],
  [6, 4, 'valid'],
  [6, 5, 'expiring'],
] as const) {
  test(`a certificate for ${lifetime} days is ${state} on day ${day}`, () => {
    const certificate = { file: '', names: '', validFromMs: 0, expiresAtMs: lifetime * dayMs };
    assert.equal(certificateState(certificate, day * dayMs), state);
  });
}
