/** The servers and the login that a URL and MQTT.js options name together. Nothing connects here. */
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import '../node-platform.ts';
import type { ConnectOptions } from '../options/options.ts';
import { addressOptions, serverUrls, withUrl } from './server-urls.ts';

test('the options override the address, and a certificate implies encryption', () => {
  const rows: [string | undefined, ConnectOptions, string][] = [
    [undefined, {}, 'mqtt://localhost'],
    ['tcp://:1884', {}, 'mqtt://localhost:1884'],
    ['ssl://a:1', { port: 2 }, 'mqtts://a:2'],
    ['a/path', { protocol: 'ws' }, 'ws://a/path'],
    ['ws://a', { cert: 'c', key: 'k' }, 'wss://a/'],
    ['ws://a:80', { cert: 'c', key: 'k' }, 'wss://a:80/'],
    ['wss://a:443', { protocol: 'mqtts' }, 'mqtts://a:443'],
    ['mqtt://a', { cert: 'c' }, 'mqtt://a'],
    ['mqtt://[::1]', {}, 'mqtt://[::1]'],
    [
      'mqtt://a',
      {
        servers: [
          { host: '::1', port: 1 },
          { host: 'b', port: 2 },
        ],
      },
      'mqtt://[::1]:1,mqtt://b:2',
    ],
    ['mqtt+unix:///socket', {}, 'unix:/socket'],
  ];
  for (const [url, options, expected] of rows)
    equal(serverUrls(withUrl(options, url)).join(), expected);
  throws(() => withUrl({}, 'a:1883'), /Missing protocol/);
  throws(() => serverUrls({ protocol: 'mqtts', unixSocket: true }), /not supported/);
});

test("the URL's login overrides the options, and auth overrides both", () => {
  for (const [url, auth, login] of [
    ['mqtt://a', undefined, 'u p c'],
    ['mqtt://ada@a?clientId=d', undefined, 'ada p d'],
    ['mqtt://ada:x%40@a', undefined, 'ada x@ c'],
    ['mqtt://ada:x@a', 'bob:y:z', 'bob y:z c'],
  ]) {
    const { username, password, clientId } = withUrl(
      { username: 'u', password: 'p', clientId: 'c', auth },
      url,
    );
    equal(`${username} ${password} ${clientId}`, login);
  }
});

test('the options that show an address name the same server again', () => {
  for (const url of ['unix:/socket', 'wss://[::1]/path?q=1', 'mqtts://a:1'])
    deepEqual(serverUrls(addressOptions(new URL(url))).map(String), [url]);
});
