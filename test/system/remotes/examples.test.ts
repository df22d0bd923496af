/** Runs the examples of the guides. Only addresses, paths and the interval of files are replaced. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { mavenClassPath } from '../../support/install.ts';
import { makeCertificate } from '../../support/remotes/certificate.ts';
import { startMosquitto } from '../../support/remotes/mosquitto.ts';
import { startNats } from '../../support/remotes/nats.ts';
import { startPostgres } from '../../support/remotes/postgres.ts';
import { startRedis } from '../../support/remotes/redis.ts';
import { ServerProcess } from '../../support/remotes/server-process.ts';
import { startWebhook } from '../../support/remotes/webhook.ts';
import { becomes, burstAndBacklog, example, startFlowBroker } from './support/flow-broker.ts';
import { javaOptions, startKafka } from './support/kafka.ts';
import { duckdb, startS3 } from './support/lake.ts';

const hostOf = (url: string): string => new URL(url).host;

test('Redis: the latest values in a hash, and commands back', async () => {
  await using redis = await startRedis();
  const block = example('remotes.md', 'Redis', { 'redis.example': hostOf(redis.tlsUrl) });
  await using broker = await startFlowBroker(block('toml'), redis.certificate.certFile);
  const commands = await broker.subscribe('command/#');
  await broker.publish('site/b/temp', '1', true);
  await broker.publish('site/b/temp', '', true);
  await broker.publish('site/a/temp', '20');
  await broker.publish('site/a/temp', '21');
  await becomes(() => redis.cli('HGETALL', 'latest'), { 'site/a/temp': '21' });
  await broker.untilFlowing();
  await redis.cli('PUBLISH', 'command/valve', 'open');
  await becomes(() => commands, ['command/valve open']);
});

test('PostgreSQL: rows, and a dead letter for a refused one', async () => {
  await using db = await startPostgres();
  const block = example('remotes.md', 'PostgreSQL', { 'db.example': hostOf(db.url) });
  await db.sql(block('sql'));
  await using broker = await startFlowBroker(block('toml'));
  await Promise.all(
    ['21.5', '"warm"', '22'].map(temp => broker.publish('site/a/readings', `{"temp": ${temp}}`)),
  );
  const query = "select site, temp from readings where now() - time between '0' and '10 min'";
  await becomes(() => db.sql(query), ['a|21.5', 'a|22']);
  await broker.until(flow => flow.deadLetters === 1);
});

for (const options of ['', '?version=3.1.1']) {
  test(`MQTT${options}: a bridge in both directions, also across a stop`, async () => {
    await using cloud = await startMosquitto();
    const packets = await cloud.watch('site7/site/#');
    const block = example('remotes.md', 'MQTT', { 'mqtt.example': hostOf(cloud.tlsUrl) + options });
    await using broker = await startFlowBroker(block('toml'), cloud.certificate.certFile);
    const commands = await broker.subscribe('command/#');
    await broker.publish('site/a/temp', '21', true);
    await becomes(
      async () => (await packets()).map(({ topic, retain }) => [topic, retain]),
      [['site7/site/a/temp', true]],
    );
    await broker.untilFlowing();
    assert.equal(await broker.server.kill('SIGTERM'), 0);
    await cloud.publish('site7/command/valve', ['open', 'close']);
    await broker.server.start();
    await becomes(() => commands, ['command/valve open', 'command/valve close']);
  });
}

test('HTTP: one alarm a minute for each topic', async () => {
  await using fixture = new Fixture();
  const certificate = makeCertificate(fixture.folder);
  await using hook = await startWebhook(certificate);
  const { stored } = await hook.target('alert');
  const block = example('remotes.md', 'HTTP', { 'alarms.example': hostOf(hook.url) });
  await using broker = await startFlowBroker(block('toml'), certificate.certFile);
  for (const value of [70, 90, 95]) await broker.publish('site/a/temp', `{"value": ${value}}`);
  await broker.publish('site/b/temp', '{"value": 80.5}');
  await broker.until(flow => flow.counts.done >= 2 && flow.waitingMessages === 0);
  assert.deepEqual((await stored()).sort(), [
    '{"text":"site/a/temp is at 90"}',
    '{"text":"site/b/temp is at 80.5"}',
  ]);
});

test('NATS: readings into a stream, and commands back', async () => {
  await using nats = await startNats();
  await nats.addStream('readings', 'mqtt.>');
  await nats.addStream('commands', 'command.>');
  const block = example('remotes.md', 'NATS JetStream', { 'nats.example': hostOf(nats.url) });
  await using broker = await startFlowBroker(block('toml'));
  const commands = await broker.subscribe('command/#');
  await broker.publish('site/v1.0/a b', '21');
  await nats.publish('command.valve', ['open']);
  await becomes(
    () => nats.messages('readings'),
    [{ subject: 'mqtt.site.v1%2E0.a%20b', text: '21' }],
  );
  await becomes(() => commands, ['command/valve open']);
});

test('files and S3: DuckDB reads the averages', async () => {
  await using fixture = new Fixture();
  await using s3 = await startS3();
  const sooner = { 'seconds=60': 'seconds=1' };
  const disk = example('remotes.md', 'Files', { ...sooner, '/srv/lake': fixture.folder });
  const lake = example('remotes.md', 'S3', {
    ...sooner,
    'https://s3.example': s3.endpoint,
    ACCESS_KEY_ID: s3.username,
    // DuckDB would have to download an extension to read S3 itself.
    's3://lake/plant/readings': await s3.download('plant/readings'),
  });
  await using broker = await startFlowBroker(`${disk('toml')}\n${lake('toml')}`);
  for (const temp of [20, 23]) await broker.publish('site/a', `{"temp": ${temp}}`);
  await broker.until(flow => flow.counts.done === 2);
  await s3.download('plant/readings');
  for (const block of [disk, lake])
    assert.deepEqual(await duckdb(block('sql')), [{ topic: 'site/a', temp: 21.5 }]);
});

test('Kafka', async t => {
  await using kafka = await startKafka();

  await t.test('telemetry arrives although the first server is down', async () => {
    const block = example('remotes.md', 'Kafka', {
      'a.example:9092': `127.0.0.1:${await freePort()}`,
      'b.example:9092': kafka.plainAddress,
    });
    await using broker = await startFlowBroker(block('toml'));
    for (const temp of ['20', '21']) await broker.publish('site/a/temp', temp);
    await broker.until(flow => flow.counts.done === 2);
    assert.deepEqual(
      (await kafka.messages('readings')).map(({ key, value }) => `${key} ${value}`),
      ['site/a/temp 20', 'site/a/temp 21'],
    );
  });

  await t.test('a Flink window sends its result back to MQTT', async () => {
    const block = example('recipes.md', 'Windows with Flink', {
      'kafka.example:9092': kafka.plainAddress,
    });
    await using broker = await startFlowBroker(block('toml'));
    const averages = await broker.subscribe('site/+/average');
    for (const payload of block('jsonl').split('\n')) await broker.publish('site/a/temp', payload);
    await broker.untilFlowing();
    await using fixture = new Fixture();
    const flink = await startFlink(fixture, block('sql'));
    await eventually(() => assert.ok(averages.length > 0, flink.output));
    assert.deepEqual(averages, [block('text')]);
    await burstAndBacklog(broker, () => [
      ['site/b/temp', '{"value": 1, "at": "2026-03-01T10:01:20Z"}'],
    ]);
    // This record follows the others in their partition, and closes their window once the rest are idle.
    await broker.publish('site/b/temp', '{"value": 1, "at": "2026-03-01T10:03:00Z"}');
    await becomes(
      () =>
        averages
          .filter(line => line.startsWith('site/b'))
          .map(line => /"readings":\d+/.exec(line)?.[0]),
      ['"readings":600'],
    );
  });
});

function startFlink(fixture: Fixture, sql: string): Promise<ServerProcess> {
  const modules = [
    'clients',
    'table-api-java',
    'table-planner-loader',
    'table-runtime',
    'json',
    'connector-base',
  ];
  const classPath = mavenClassPath(
    ...modules.map(name => `org.apache.flink:flink-${name}:2.2.0`),
    'org.apache.flink:flink-sql-connector-kafka:5.0.0-2.2',
  );
  const cwd = fixture.folder;
  writeFileSync(join(cwd, 'job.sql'), sql);
  const program = join(import.meta.dirname, 'support/run-sql.java');
  const command = [
    'java',
    ...javaOptions,
    `-Djava.io.tmpdir=${cwd}`,
    '-cp',
    classPath,
    program,
    'job.sql',
  ];
  return new ServerProcess(fixture, command, async () => {}, { cwd }).start();
}
