/** A bridge needs a data directory. Without persistence no later run reads it, so it is worth no sync. */
import { equal } from 'node:assert/strict';
import { open } from 'node:fs/promises';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { readConfig } from '../config/load-config.ts';
import { Server } from '../server.ts';

for (const isTemporary of [true, false]) {
  test(`${isTemporary ? 'a temporary' : 'a lasting'} data directory is synced: ${!isTemporary}`, async t => {
    const site = new Fixture(t);
    const file = site.write('mosquitto.conf', 'listener 1883 127.0.0.1');
    const loaded = await readConfig({
      file,
      dataDir: site.path('data'),
      firstListener: { port: 0 },
    });
    await using handle = await open(file);
    const datasync = t.mock.method(Object.getPrototypeOf(handle), 'datasync');
    const mosquitto = { ...loaded.mosquitto!, isTemporary };
    const server = site.own(await Server.start({ ...loaded, mosquitto }, { write() {} }));
    const payload = Buffer.from('on');
    await server.broker.publishDurably([{ topic: 'lamp', payload, qos: 1, retain: true }]);
    equal(datasync.mock.callCount() > 0, !isTemporary);
  });
}
