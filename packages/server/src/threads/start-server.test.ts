import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { Broker } from '@godwit/broker';
import { freePort } from '@godwit/testkit/free-port';
import { connectTcp } from '@godwit/transport/node';
import { nativeMissing } from '@godwit/transport-linux';
import { readConfig } from '../config/load-config.ts';
import { ServerSite } from '../testing/server-site.ts';
import { startServer } from './start-server.ts';

// The Helm chart relies on the closed port, because a single broker's Service ignores readiness.
for (const homes of [1, 2]) {
  const skip = homes > 1 && (nativeMissing() ?? false);
  test(`the port is closed until the data is read (homes = ${homes})`, { skip }, async t => {
    const site = new ServerSite(t);
    const port = await freePort();
    const { start } = Broker.prototype;
    const { mock } = t.mock.method(Broker.prototype, 'start', async function (this: Broker) {
      await start.call(this);
      await rejects(connectTcp({ host: '127.0.0.1', port }), { code: 'ECONNREFUSED' });
    });
    const text = `storage.dataDir = '@/data'\nthreads.homes = ${homes}\n[[listeners]]\nport = ${port}`;
    const source = await readConfig({ file: site.write('godwit.toml', text) });
    const server = site.own(await startServer(source, { write: () => {} }));
    equal(mock.callCount(), 1);
    equal((await site.connectRaw(server)).connack.reasonCode, 0);
  });
}
