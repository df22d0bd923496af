import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { connectionFaults } from './server-checks.ts';

test('servers that are old, listed twice, without JetStream or too tight are named', () => {
  const good = { name: '', version: '2.15.0', error: null, isSlow: false, hasJetStream: true };
  const changes = [
    {},
    { version: '2.100.1' },
    { version: '2.9.10' },
    { id: '0' },
    { hasJetStream: false },
    { payloadBytesMax: 65_536 },
    { version: '', error: 'down' },
  ];
  const servers = changes.map((change, at) => ({
    ...good,
    url: `s${at}`,
    id: `${at}`,
    payloadBytesMax: 2 ** 20,
    ...change,
  }));
  deepEqual(connectionFaults(servers), [
    'the log server s2 has version 2.9.10; expected 2.15 or newer',
    'the log server s3 is the same server as s0',
    'the log server s4 runs without JetStream',
    'the log server s5 needs a max_payload of at least 1MB',
  ]);
});
