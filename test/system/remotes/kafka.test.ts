/** Kafka as a target and a source, against the real server. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { assertVerifiesTls } from '../../support/remotes/certificate.ts';
import { remoteContract } from '../../support/remotes/remote-contract.ts';
import { openSource, openTarget, range, recordOf } from '../../support/remotes/test-remote.ts';
import { type Kafka, kafkaUnderTest, startKafka } from './support/kafka.ts';

describe('Kafka', () => {
  const fixture = new Fixture({ after });
  let kafka: Kafka;
  before(async () => {
    kafka = fixture.own(await startKafka());
  });
  remoteContract(kafkaUnderTest, () => kafka);

  test('TLS is verified', async () => {
    const { place } = await kafka.target('tls');
    await assertVerifiesTls({ url: kafka.tlsUrl }, kafka.certificate.cert, place);
  });

  test('two sources in one group each read all partitions of their own topic', async () => {
    const address = { ...kafka, url: `${kafka.url}?group=plant.commands` };
    const topics = [await kafka.source('valves'), await kafka.source('pumps')];
    await using valves = await openSource(address, 'valves');
    await using pumps = await openSource(address, 'pumps');
    for (const { place } of topics)
      for (const n of range(1, 9)) await kafka.produce(place, `${n}`, [place]);
    for (const source of [valves, pumps])
      assert.equal(new Set((await source.take(9)).map(({ topic }) => topic)).size, 9);
  });

  test('a source asks to join again when its topic gets more partitions', async () => {
    const { place } = await kafka.source('growing');
    const first = await openSource(kafka, place);
    await kafka.setPartitions(place, 6);
    await assert.rejects(first.read(), { kind: 'down', message: /has 6 partitions now/ });
    await first.close();
    for (const n of range(1, 12)) await kafka.produce(place, `${n}`, ['x']);
    await using second = await openSource(kafka, place);
    assert.equal((await second.take(12)).length, 12);
  });

  test('SCRAM and every compression work', async () => {
    const { place, stored } = await kafka.target('compressed');
    const names = ['gzip', 'snappy', 'lz4', 'zstd'];
    for (const name of names) {
      await using target = await openTarget(
        { ...kafka, url: `${kafka.url}?sasl=scram-sha-512&compression=${name}` },
        place,
      );
      await target.append(recordOf(place, 1, name));
    }
    assert.deepEqual(await stored(), names);
  });

  test('key and headers go there and come back; a deleted retained message is null', async () => {
    const { place } = await kafka.target('trip');
    const properties = {
      userProperties: [
        ['a', '1'],
        ['a', 'ü'],
      ] as [string, string][],
    };
    await using target = await openTarget(kafka, place);
    await target.append(
      recordOf(place, 1, '', { properties }),
      recordOf(place, 21, '', { retain: true }),
    );
    assert.deepEqual(
      (await kafka.messages(place)).map(({ value }) => value?.length ?? null),
      [0, null],
    );
    await using source = await openSource(kafka, place);
    assert.partialDeepStrictEqual(await source.take(2), [
      { topic: 'site/1', properties },
      { topic: 'site/1' },
    ]);
  });
});
