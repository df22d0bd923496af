import assert from 'node:assert/strict';
import { test } from 'node:test';
import { transportOptions } from './node-connection.ts';

test('TLS, WebSocket and proxy options go to their transports', () => {
  const mapped = transportOptions({
    ca: [new TextEncoder().encode('PEM'), 'PEM'],
    rejectUnauthorized: false,
    keyPath: 'ignored.pem',
    socksProxy: 'socks5://proxy',
    wsOptions: { headers: { a: 'b' } },
  });
  assert.deepEqual(mapped, {
    tls: { ca: 'PEM\nPEM', rejectUnauthorized: false },
    proxy: 'socks5://proxy',
    wsOptions: { headers: { a: 'b' } },
  });
});

test('unset options configure nothing', () => {
  assert.deepEqual(transportOptions({ socksProxy: '', wsOptions: { ca: null } }), {
    tls: undefined,
    proxy: undefined,
    wsOptions: undefined,
  });
});

test('an agent for an HTTP proxy is replaced by the tunnel; other agents are used', () => {
  const through = (url: string): unknown[] => {
    const { proxy, wsOptions } = transportOptions({
      wsOptions: { agent: { proxy: new URL(url) } },
    });
    return [proxy, wsOptions];
  };
  assert.deepEqual(through('http://proxy:3128'), ['http://proxy:3128/', undefined]);
  assert.deepEqual(through('https://proxy'), [
    undefined,
    { agent: { proxy: new URL('https://proxy') } },
  ]);
});
