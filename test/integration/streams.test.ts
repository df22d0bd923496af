/** Streams and work queues over real sockets, with Mosquitto's clients, Paho, MQTT.js and `ctl`. */
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { after, before, suite, test } from 'node:test';
import { until } from '@godwit/testkit';
import { Program } from '@godwit/testkit/program';
import type { MqttClient } from 'mqtt';
import { skipWhereMissing } from '../support/installed.ts';
import { mosquittoClients } from '../support/mosquitto-clients.ts';
import { Paho } from '../support/paho.ts';
import { Site } from '../support/site.ts';
import { idAt, payloadsOf, threadTest } from '../support/threads.ts';

const definitions = `
[storage]
dataDir = "@/data"
[[streams]]
name = "readings"
filter = "site/#"
[[queues]]
name = "jobs"
filter = "jobs/#"
attemptsMax = 1
[[flows]]
name = "copy"
from = "site/a"
to = "copy/a"
`;

const numbers = (from: number, to: number): string[] =>
  Array.from({ length: to - from }, (_, i) => `${from + i}`);

suite('streams and queues on two homes', threadTest, () => {
  const site = new Site({ after });
  const paho = site.own(new Paho());
  const skip = skipWhereMissing(mosquittoClients.missing || paho.missing);
  let port = 0;
  let writer: MqttClient;
  let written = 0;

  const start = async (): Promise<void> => {
    const { urls } = await site.start(`[threads]\nhomes = 2\n${definitions}`);
    port = Number(new URL(urls[0]).port);
    writer = await site.connect(idAt(1, 'writer'));
  };
  const write = async (count: number): Promise<void> => {
    written += count;
    const texts = numbers(written - count, written);
    await Promise.all(texts.map(text => writer.publishAsync('site/a', text, { qos: 1 })));
  };
  before(start);

  test('mosquitto_sub and Paho read past and present in every version', { skip }, async () => {
    await write(200);
    for (const software of [mosquittoClients, paho]) {
      for (const version of [3, 4, 5] as const) {
        const clientId = idAt(version === 4 ? 0 : 1, `${software.name}${version}-`);
        const options = { version, clientId, qos: version === 3 ? 0 : 1 } as const;
        const opening = software.open(port, { ...options, filters: ['$stream/readings@-2h'] });
        await write(20);
        await using reader = await opening;
        await write(20);
        const texts = (await reader.take(written)).map(({ payload }) => `${Buffer.from(payload)}`);
        deepEqual(texts, numbers(0, written));
      }
    }
  });

  test('mosquitto_sub names its start in a property, and sees offsets', { skip }, async () => {
    const args = `-p ${port} -V 5 -C 1 -t $stream/readings -F %t:%p:%P`.split(' ');
    const from = ['-D', 'subscribe', 'user-property', 'stream-offset', 'offset:3'];
    match(
      await new Program('mosquitto_sub', [...args, ...from]).finish(),
      /^site\/a:2:ts:\d{16} offset:3\n$/,
    );
  });

  test('MQTT.js refuses a job, and ctl shows and retries the dead letter', async () => {
    let reasonCode = 0x99;
    const worker = await site.connect(idAt(1, 'worker'), {
      customHandleAcks: (_topic, _payload, _packet, answer) => answer(reasonCode),
    });
    const jobs = await payloadsOf(worker, '$queue/jobs');
    await writer.publishAsync('jobs/mail', 'hello', { qos: 1 });
    await until(async () => (await site.items('/queues'))[0].deadLetters === 1);
    match(
      await site.ctl('dead', '--queue', 'jobs'),
      /jobs\/mail +1 +refused .*: Payload format invalid +hello/,
    );
    match(await site.api('/metrics'), /^godwit_work_queue_dead_letters\{.*queue="jobs".*\} 1$/m);
    await rejects(site.api('/api/v1/flows/jobs/retry', 'POST', {}), /work queue \(--queue jobs/);
    reasonCode = 0;
    equal(await site.ctl('retry', '--queue', 'jobs'), 'dead letters queued again: 1\n');
    deepEqual(await jobs.take(1), ['hello']);
    await until(async () => (await site.items('/queues'))[0].counts.done === 1);
    match(await site.ctl('queues'), /\njobs +active +jobs\/# +0 +0 +- +1 +0\n/);
  });

  test('ctl prints history, and replays it into a flow', async () => {
    await write(3);
    await writer.publishAsync('site/b', '=1+1', { qos: 1 });
    await writer.publishAsync('site/b', Buffer.from([0xff]), { qos: 1 });
    await until(async () => (await site.items('/streams'))[0].messages === written + 2);
    match(
      await site.ctl('history', '+/b', '--from', '-1h', '--format', 'csv'),
      /^\ufeff?time,offset,topic,payload,encoding\r\n\S+Z,\d+,"site\/b","'=1\+1",utf8\r\n.*"\/w==",base64\r\n$/,
    );
    const last = await site.ctl('history', 'site/a', '--newest-first', '--limit', '1', '--json');
    equal(JSON.parse(last).payload, `${written - 1}`);
    const { points } = JSON.parse(
      await site.api('/api/v1/streams/readings/series?topic=site/a&points=1'),
    );
    deepEqual([points[0].min, points[0].max], [0, written - 1]);
    await rejects(
      site.api('/api/v1/streams/readings/messages?from=noon'),
      /from: \\"noon\\" is not/,
    );
    await until(async () => (await site.items('/flows'))[0].waitingMessages === 0);
    const copies = await payloadsOf(await site.connect(idAt(0, 'copies')), 'copy/a');
    const replay = ['flow', 'copy', 'replay', '--stream', 'readings', '--to', 'offset:3'];
    equal(await site.ctl(...replay), 'messages queued: 3\n');
    deepEqual(await copies.take(3), ['0', '1', '2']);
  });

  test('a stream made at run time, and a stored reader of it, outlast a restart', async () => {
    await rejects(site.api('/api/v1/streams/audit', 'PUT', { filter: 'a/#/b' }), /topic filter/);
    await site.api('/api/v1/streams/audit', 'PUT', { filter: 'audit/#' });
    const read = async (text: string): Promise<string[]> => {
      await writer.publishAsync('audit/a', text, { qos: 1 });
      const received: string[] = [];
      const options = { clean: false, properties: { sessionExpiryInterval: 600 } };
      const reader = await site.connect(idAt(1, 'audit'), options, received);
      await reader.subscribeAsync('$stream/audit@earliest', { qos: 1 });
      await until(() => received.includes(`audit/a ${text}`));
      await reader.endAsync();
      return received;
    };
    deepEqual(await read('first'), ['audit/a first']);
    await start();
    deepEqual(await read('second'), ['audit/a second']);
    await rejects(site.api('/api/v1/streams/readings', 'DELETE'), /godwit\.toml:\d+/);
    for (const state of ['gone', 'deleted']) {
      equal(JSON.parse(await site.api('/api/v1/streams/audit', 'DELETE')).state, state);
    }
    deepEqual(
      (await site.items('/streams')).map(({ name }) => name),
      ['readings'],
    );
  });
});

test('a reload adds and removes a queue; bad definitions name their line', async () => {
  await using site = new Site();
  const queue = '[[queues]]\nname = "jobs"\nfilter = "jobs/#"\n';
  await rejects(site.start(queue), /godwit\.toml:3: queues\.0 needs storage\.dataDir/);
  const head = '[storage]\ndataDir = "@/data"\n';
  await rejects(
    site.start(head + queue + queue),
    /godwit\.toml:9: queues\.1\.name is "jobs" for the second/,
  );
  const flow = '[[flows]]\nname = "f"\nfrom = "$queue/jobs"\nto = "t"\n';
  await rejects(site.start(head + queue + flow), /flows\.0\.from cannot be a stream or queue/);
  await site.start(head);
  for (const [text, state] of [
    [queue, 'active'],
    ['', 'gone'],
  ]) {
    site.write('godwit.toml', `[[listeners]]\nport = 0\n${head}${text}`);
    await site.server.reread();
    equal((await site.items('/queues'))[0].state, state);
  }
});
