/** More clients come than the limit on open files allows. Those that are in are served on. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { until } from '@godwit/testkit';
import { testCertificates } from '@godwit/transport/test-certificates';
import { godwit, launcher, Site } from '../../support/site.ts';

const skip = process.platform !== 'linux';
const filesMax = 300;
const tls = 'cert = "@/cert.pem", key = "@/key.pem"';

/** Each crowd opens sockets and says nothing, so it is stopped before any handshake. */
const crowds = [
  { listener: 'type = "mqtt"' },
  { listener: 'type = "mqtt", driver = "node"' },
  { listener: `type = "mqtts", ${tls}` },
  { listener: `type = "wss", driver = "node", ${tls}` },
  { listener: 'type = "ws"' },
  { listener: 'type = "mqtt"', more: 'threads.homes = 2' },
  { listener: 'type = "mqtt"', crowdsAdmin: true },
];

for (const { listener, more = '', crowdsAdmin = false } of crowds) {
  const title = `a crowd leaves files for the storage: ${listener} ${more}${crowdsAdmin ? 'and admin' : ''}`;
  test(title, { skip }, async t => {
    const site = new Site(t);
    const { server } = await testCertificates();
    site.write('cert.pem', server.cert);
    site.write('key.pem', server.key);
    const own = 'host = "127.0.0.1", port = 0, handshakeTimeoutMs = 300000';
    const config = site.write(
      'godwit.toml',
      `storage.dataDir = "@/data"
admin.port = 0
limits = { loopDelayMaxMs = 0, connectTimeoutMs = 300000 }
listeners = [{ ${own} }, { ${own}, ${listener} }]
${more}`,
    );
    const serve = [process.execPath, launcher, 'serve', '-c', config];
    const broker = site.spawn('sh', ['-c', `ulimit -n ${filesMax}; exec "$@"`, 'sh', ...serve]);
    const admin = await broker.says(/administered at (\S+)\n/);
    const [url, crowded] = Array.from(broker.output.matchAll(/listening on (\S+)/g), one => one[1]);
    const stored = { clientId: 'away', clean: false, properties: { sessionExpiryInterval: 600 } };
    const away = await site.connectTo(url, stored);
    await away.subscribeAsync('t', { qos: 1 });
    await away.endAsync();
    const sender = await site.connectTo(url);

    const gather = (at: string, count: number) =>
      Array.from({ length: count }, () =>
        site
          .own(connect(Number(new URL(at).port), '127.0.0.1'), socket => void socket.destroy())
          .on('error', () => {})
          .resume(),
      );
    const crowd = gather(crowded, filesMax);
    await until(() => crowd.filter(socket => socket.closed).length >= 64);
    await broker.says(/cannot accept a connection.*(limit on open files).*300/);
    if (crowdsAdmin) {
      const callers = gather(admin, 100);
      await until(() => callers.filter(socket => socket.closed).length >= 64);
    }
    // These messages need several new files.
    for (let n = 0; n < 100; n += 1)
      await sender.publishAsync('t', Buffer.alloc(50_000), { qos: 1 });
    const refused = () => godwit(['ctl', 'refused', '--url', admin]).catch(String);
    while (!/limit on open files is reached \(300/.test(await refused()));

    for (const socket of crowd) socket.destroy();
    const received: string[] = [];
    while (!(await site.connectTo(url, stored, received).catch(() => null)));
    await until(() => received.length === 100);
    assert.doesNotMatch(broker.output, /storage waits/);
  });
}
