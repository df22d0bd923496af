/** Requests, compression and typed topics of our client, on our broker and on mosquitto. */
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { json, Requester, respond, topic } from '@godwit/client';
import { compress } from '@godwit/client/compress';
import { connect } from '@godwit/client/node';
import { Fixture } from '@godwit/testkit/fixture';
import { mosquittoMissing, startMosquitto } from '@godwit/testkit/mosquitto';
import { suiteMs } from '../support/inbox.ts';
import { skipWhereMissing } from '../support/installed.ts';
import { socketBroker } from '../support/server.ts';

const timeoutMs = 60_000;
const brokers = [
  { name: 'godwit', start: () => socketBroker(), missing: false },
  { name: 'mosquitto', start: startMosquitto, missing: mosquittoMissing },
] as const;

for (const { name, start, missing } of brokers) {
  suite(`requests on ${name}`, { skip: skipWhereMissing(missing), timeout: suiteMs }, () => {
    test('many at once, to two responders that share them', async () => {
      await using server = await start();
      const url = `mqtt://127.0.0.1:${server.port}`;
      await using first = await connect(url);
      await using second = await connect(url);
      await using client = await connect(url);
      const requester = new Requester(client);
      const double = (request: { text(): string }): string => `${Number(request.text()) * 2}`;
      const init = { qos: 1, share: 'doublers', concurrency: 8 } as const;
      await using _first = await respond(first, 'double', double, init);
      await using _second = await respond(second, 'double', double, init);
      const numbers = Array.from({ length: 500 }, (_, at) => at);
      const answers = await Promise.all(
        numbers.map(number => requester.request('double', `${number}`, { timeoutMs })),
      );
      deepEqual(
        answers.map(answer => Number(answer.text())),
        numbers.map(number => number * 2),
      );
      await rejects(requester.request('nobody', '', { timeoutMs }), { code: 'no-responder' });
    });

    test('compressed and typed', async () => {
      await using server = await start();
      const url = `mqtt://127.0.0.1:${server.port}`;
      const lists = topic('lists/{name}', { codec: json<number[]>(), qos: 2 });
      await using publisher = await connect(url, { use: [compress({ encoding: 'zstd' })] });
      const expanding = compress();
      await using reader = await connect(url, { use: [expanding] });
      await using subscription = await lists.subscribe(reader);
      const long = Array.from({ length: 5_000 }, (_, at) => at);
      await Promise.all([
        lists.publish(publisher, { name: 'long' }, long),
        lists.publish(publisher, { name: 'short' }, [1]),
      ]);
      const seen: [string, number][] = [];
      for await (const { params, value } of subscription) {
        seen.push([params.name, value.length]);
        if (seen.length === 2) break;
      }
      deepEqual(seen, [
        ['long', 5_000],
        ['short', 1],
      ]);
      equal(expanding.expanded, 1);
    });
  });
}

test('a server that forgets all: answers find their way again', { timeout: suiteMs }, async t => {
  const fixture = new Fixture(t);
  const before = fixture.own(await socketBroker());
  const url = `mqtt://127.0.0.1:${before.port}`;
  const reconnect = { minMs: 10, maxMs: 50 };
  await using service = await connect(url, { reconnect });
  await using _responder = await respond(service, 'echo', request => request.payload, {
    qos: 1,
  });
  await using client = await connect(url, { reconnect });
  const requester = new Requester(client);
  equal((await requester.request('echo', '1', { timeoutMs })).text(), '1');
  const isBack = new Promise(resolve => service.on('up', resolve));
  await before[Symbol.asyncDispose]();
  fixture.own(await socketBroker({}, before.port));
  await isBack;
  // answered after the renewal, which went first
  await service.publish('there', '', { qos: 1, timeoutMs });
  equal((await requester.request('echo', '2', { timeoutMs })).text(), '2');
});
