/** Kafka as a target and a source, against the real server. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { assertVerifiesTls } from '../../support/remotes/certificate.ts';
import { remoteContract } from '../../support/remotes/remote-contract.ts';
import { openSource, openTarget, recordOf } from '../../support/remotes/test-remote.ts';
import { type Kafka, kafkaUnderTest, startKafka } from './support/kafka.ts';

describe('Kafka', () => {
  let kafka: Kafka;
  before(async () => {
    kafka = await startKafka();
  });
  after(() => kafka.close());
  remoteContract(kafkaUnderTest, () => kafka);

  test('TLS is verified', async () => {
    const { place } = await kafka.target('tls');
    await assertVerifiesTls({ url: kafka.tlsUrl }, kafka.certificate.cert, place);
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
