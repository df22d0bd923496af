import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { onRealTime, RawClient } from '@godwit/testkit';
import { defaultConfig, defaultListener } from '../config/config.ts';
import { ServerSite } from '../testing/server-site.ts';

test('a proxy says who its clients are', async t => {
  const site = new ServerSite(t);
  const listeners = [{ ...defaultListener, port: 0, proxyProtocol: ['127.0.0.1'] }];
  const config = { ...defaultConfig, listeners };
  const server = await site.startServer(config);
  await server.log.open();
  const stream = await site.streamTo(server);
  stream.write(Buffer.from('PROXY TCP4 192.0.2.1 198.51.100.1 56324 1883\r\n'));
  const client = new RawClient(stream, onRealTime);
  equal(
    (await client.connect({ clientId: '' })).reasonCode,
    0x87,
    'it is not local, whatever the proxy is',
  );
  match(site.lines.join(''), /anonymous clients must be local.*remoteAddress=192\.0\.2\.1/);
});
