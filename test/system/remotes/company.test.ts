/** Kafka with the limits of Event Hubs, its metadata in flows, and Kafka and MariaDB with a dead server. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { until } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { checkDeadServers, checkLosersClose } from '../../support/remotes/dead-servers.ts';
import { startFlows } from '../../support/remotes/many-flows.ts';
import { type Mariadb, mariadbUnderTest, startMariadb } from '../../support/remotes/mariadb.ts';
import { SlowLine } from '../../support/remotes/slow-line.ts';
import { openSource, openTarget, range, recordOf } from '../../support/remotes/test-remote.ts';
import { example } from './support/flow-broker.ts';
import { type Kafka, kafkaUnderTest, startKafka } from './support/kafka.ts';

describe("in a company's network", { concurrency: true }, () => {
  const fixture = new Fixture({ after });
  let kafka: Kafka;
  let mariadb: Mariadb;
  before(async () => {
    mariadb = fixture.own(await startMariadb());
    kafka = fixture.own(await startKafka('socket.request.max.bytes=1046528'));
  });
  const withOptions = (options: string) => ({ ...kafka, url: `${kafka.url}?${options}` });

  test('one dead server of several stops nothing', { concurrency: true }, t =>
    checkDeadServers(t, [
      [kafkaUnderTest, kafka],
      [mariadbUnderTest, mariadb],
    ]),
  );

  test('the slower of two connections is closed', async () => {
    await checkLosersClose(kafkaUnderTest, kafka);
    await checkLosersClose(mariadbUnderTest, mariadb);
  });

  test('no request is so large that Event Hubs would hang up', async t => {
    const { place, stored } = await kafka.target('large');
    const [line, url] = await SlowLine.before(new Fixture(t), kafka.url, { bytesPerSecond: 1e9 });
    await using target = await openTarget({ ...kafka, url }, place);
    const records = range(1, 2100).map(n => recordOf(place, n, `${n}`.padEnd(1040)));
    assert.deepEqual(await target.append(...records), []);
    assert.equal((await stored()).length, 2100);
    // After a hang-up, the records would be sent again.
    assert.ok(line.sentBytes > 2_184_000 && line.sentBytes < 2_400_000, `${line.sentBytes} bytes`);
  });

  test('start=latest skips only the records from before the first connection', async () => {
    const { place, send } = await kafka.source('latest');
    await send(['old']);
    await (await openSource(withOptions('start=latest'), place)).close();
    await send(['while away']);
    await using source = await openSource(withOptions('start=latest'), place);
    const [{ payload, recordTimeMs }] = await source.take(1);
    assert.equal(`${payload}`, 'while away');
    await using renewed = await openSource(withOptions('start=latest'), place, {
      name: 'forgotten',
      unreadSinceMs: recordTimeMs,
    });
    assert.equal(`${Buffer.from((await renewed.take(1))[0].payload)}`, 'while away');
  });

  test('start=latest works in a group that has another member', async () => {
    const [first, second] = [await kafka.source('member1'), await kafka.source('member2')];
    const address = withOptions('start=latest&group=office');
    await using _member = await openSource(address, first.place, { name: 'first' });
    await second.send(['old']);
    await using source = await openSource(address, second.place, { name: 'second' });
    await second.send(['new']);
    assert.equal(`${(await source.take(1))[0].payload}`, 'new');
  });

  test('a response topic and correlation data cross Kafka only on request', async () => {
    const { place } = await kafka.target('requests');
    const properties = { responseTopic: 'reply/1', correlationData: Buffer.from([0, 255]) };
    for (const address of [kafka, withOptions('responseHeaders=true')]) {
      await using target = await openTarget(address, place);
      await target.append(recordOf(place, 1, 'x', { properties }));
    }
    assert.deepEqual(
      (await kafka.messages(place)).map(one => one.headerEntries.map(([name]) => `${name}`)),
      [[], ['mqtt-response-topic', 'mqtt-correlation-data']],
    );
    await using source = await openSource(withOptions('responseHeaders=true'), place);
    assert.deepEqual(
      (await source.take(2)).map(record => record.properties),
      [{}, properties],
    );
  });

  test("the guide's condition drops a command that is too old", async t => {
    const toml = example('remotes.md', 'Commands from Kafka', { 'a.example': '', 'b.example': '' });
    const when = /when = '(.*)'/.exec(toml('toml'))![1];
    const { place } = await kafka.target('aged');
    const { texts, messages } = await startFlows(new Fixture(t), {
      remotes: { r: { url: `kafka://${kafka.plainAddress}` } },
      flows: [{ name: 'f', from: `r:${place}`, to: 'back/command', when }],
    });
    await using target = await openTarget(kafka, place);
    const timeMs = recordOf(place, 1).position.timeMs - 3_600_000;
    await target.append(recordOf(place, 1, 'old', { timeMs }));
    await kafka.produce(place, 'site/1', ['new']);
    await until(() => texts.length > 0);
    assert.deepEqual(texts, ['new']);
    assert.doesNotMatch(JSON.stringify([...messages[0].userProperties]), /recordTime/);
  });
});
