import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { PacketType } from '@godwit/protocol';
import { loadConfig } from '../config/load-config.ts';
import { subscribe } from '../testing/access-site.ts';
import { ServerSite } from '../testing/server-site.ts';
import { needsTrueTime } from './needs-true-time.ts';

const toml = `storage.dataDir = "@/data"\nlimits.closeGraceMs = 0\npresence = {}
  streams = [{ name = "s", filter = "stream" }]\nqueues = [{ name = "q", filter = "job" }]
  [[listeners]]\nport = 0`;

for (const [holder, topic, expiry, isNeeded] of [
  ['a stream', 'stream', 900, false],
  ['the retained messages', 'retained', 900, true],
  ['a session', 'lasting', 900, true],
  ['a work queue', 'job', 900, true],
  ['a session that expires', 'expiring', undefined, true],
] as const) {
  test(`a message that expires in ${holder} ${isNeeded ? 'needs' : 'does not need'} the time`, async t => {
    const site = new ServerSite(t);
    const config = await loadConfig({ file: site.write('godwit.toml', toml) });
    equal(await needsTrueTime(config), false);
    const server = await site.startServer(config);
    for (const [clientId, sessionExpiryInterval] of [
      ['lasting', 2 ** 32 - 1],
      ['expiring', 900],
    ] as const) {
      const client = await site.connectRaw(server, {
        clientId,
        properties: { sessionExpiryInterval },
      });
      await subscribe(client, clientId);
      client.stream.end();
    }
    const publisher = await site.connectRaw(server);
    const publish = async (to: string, messageExpiryInterval?: number) => {
      const flags = { qos: 1, dup: false, retain: to === 'retained', packetId: 1 } as const;
      const content = {
        topic: to,
        payload: Buffer.from('x'),
        properties: { messageExpiryInterval },
      };
      publisher.send({ type: PacketType.publish, ...content, ...flags });
      await publisher.expect(PacketType.puback);
    };
    for (const to of ['stream', 'retained', 'lasting', 'job']) await publish(to);
    await publish(topic, expiry);
    await server.close();
    equal(await needsTrueTime(config), isNeeded);
  });
}
