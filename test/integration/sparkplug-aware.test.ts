/** Certificates of Sparkplug births over real sockets, with MQTT.js. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { Site } from '../support/site.ts';
import { idAt, payloadsOf, threadTest } from '../support/threads.ts';

test(
  'a certificate crosses threads, outlasts a restart, and can be removed',
  threadTest,
  async () => {
    await using site = new Site();
    const config =
      '[threads]\nhomes = 2\n[storage]\ndataDir = "@/data"\n[sparkplug]\naware = true\n';
    const birth = 'spBv1.0/plant/NBIRTH/press';
    const certificate = `$sparkplug/certificates/${birth}`;
    await site.start(config);
    const live = await payloadsOf(await site.connect(idAt(0, 'host')), '$sparkplug/#');
    const edge = await site.connect(idAt(1, 'edge'), { protocolVersion: 4 });
    for (const text of ['first', 'second']) await edge.publishAsync(birth, text);
    deepEqual(await live.take(2), ['first', 'second']);

    await site.start(config);
    const host = await site.connect(idAt(1, 'host'));
    const kept = await payloadsOf(host, certificate);
    deepEqual(await kept.take(1), ['second']);
    await rejects(host.publishAsync(certificate, 'forged', { qos: 1 }), /Not authorized/);
    await site.ctl('unretain', certificate);
    equal((await site.items('/retained?filter=$sparkplug/%23')).length, 0);
  },
);
