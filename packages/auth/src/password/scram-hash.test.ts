/** A stored SCRAM credential is used only within its bounds, and matches only its password. */
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { matchesScram, scramHash, storedScram } from './scram-hash.ts';

test('a credential that is too weak, too costly or cut is invalid', () => {
  const key = (bytes: number) => Buffer.alloc(bytes).toString('base64');
  for (const [iterations, stored, server, isValid] of [
    [4096, 32, 32, true],
    [4095, 32, 32, false],
    [10_000_001, 32, 32, false],
    [4096, 31, 32, false],
    [4096, 32, 31, false],
  ] as const)
    equal(
      storedScram(`SCRAM-SHA-256$${iterations}:AAAA$${key(stored)}:${key(server)}`) !== null,
      isValid,
    );
});

test('a password that SCRAM forbids is wrong, and causes no error', async () => {
  const stored = storedScram(await scramHash('a', { hash: 'SHA-256', iterations: 4096 }))!;
  for (const byte of [0x61, 0x07, 0xff])
    equal(await matchesScram(stored, Buffer.of(byte)), byte === 0x61);
});
