import { deepEqual, equal } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { Networks } from '../stream/networks.ts';
import { forwardedClient } from './forwarded-client.ts';

suite('forwardedClient', () => {
  const peer = { remoteAddress: '127.0.0.1', remotePort: 7 };
  const trusted = new Networks(['127.0.0.1', '10.0.0.0/8']);
  const nobody = new Networks([]);

  test('reads ports and brackets from a trusted proxy', () => {
    for (const [header, address] of [
      ['203.0.113.7:4711', '203.0.113.7'],
      ['[2001:db8::7]', '2001:db8::7'],
      ['[2001:DB8:0::7]:4711', '2001:db8::7'],
      ['::FFFF:cb00:7107', '203.0.113.7'],
      ['192.0.2.1, 203.0.113.7:1, 10.0.0.1:2,', '203.0.113.7'],
    ]) {
      equal(forwardedClient({ 'x-forwarded-for': header }, peer, trusted).remoteAddress, address);
    }
  });

  test('an address that nobody vouches for is only a claim', () => {
    for (const headers of [
      { 'x-forwarded-for': '203.0.113.7, 127.0.0.1' },
      { 'x-forwarded-for': '127.0.0.1', 'x-real-ip': '203.0.113.7' },
      { forwarded: 'proto=https;For="203.0.113.7:80"' },
    ]) {
      deepEqual(forwardedClient(headers, peer, nobody), { ...peer, claimedAddress: '203.0.113.7' });
    }
    const hidden = forwardedClient({ 'x-forwarded-for': 'unknown' }, peer, trusted);
    equal(hidden.claimedAddress, 'unknown');
  });

  test('a local client behind a local proxy stays local', () => {
    deepEqual(forwardedClient({ 'x-forwarded-for': '[::1]:9' }, peer, nobody), peer);
  });
});
