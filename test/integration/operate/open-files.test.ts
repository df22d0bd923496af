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

/** Opens sockets that say nothing, so that no handshake ends. */
const gather = (site: Site, url: string, count: number) =>
  Array.from({ length: count }, () =>
    site
      .own(connect(Number(new URL(url).port), '127.0.0.1'), socket => void socket.destroy())
      .on('error', () => {})
      .resume(),
  );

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

    const crowd = gather(site, crowded, filesMax);
    await until(() => crowd.filter(socket => socket.closed).length >= 64);
    await broker.says(/cannot accept a connection.*(limit on open files).*300/);
    if (crowdsAdmin) {
      const callers = gather(site, admin, 100);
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

for (const [reservedFiles, freeMin] of [
  [undefined, 63],
  [20, 19],
] as const) {
  test(`an embedded broker leaves ${freeMin + 1} files to its program`, { skip }, async t => {
    const site = new Site(t);
    const program = `import { openSync, closeSync } from 'node:fs';
import { createBroker } from '@godwit/broker/node';
const broker = await createBroker({ limits: { loopDelayMaxMs: 0, connectTimeoutMs: 300000 } });
const onAcceptError = () => {
  const files = [];
  try {
    for (;;) files.push(openSync('/dev/null'));
  } catch {}
  files.forEach(fd => closeSync(fd));
  console.log('free', files.length);
};
const options = { reservedFiles: ${reservedFiles}, onAcceptError };
console.log('port', (await broker.listen('mqtt://127.0.0.1:0', options)).port);`;
    const node = [process.execPath, '--conditions=godwit-source', '--input-type=module', '-e'];
    const limited = ['-c', `ulimit -n ${filesMax}; exec "$@"`, 'sh', ...node, program];
    const broker = site.spawn('sh', limited, { cwd: import.meta.dirname });
    gather(site, `mqtt://127.0.0.1:${await broker.says(/port (\d+)\n/)}`, filesMax);
    const free = Number(await broker.says(/free (\d+)\n/));
    assert.ok(free >= freeMin && free <= freeMin + 1, `${free} are free`);
  });
}
