/** Parquet and NDJSON files in S3 and on the disk, read back with DuckDB. */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { makeFolder } from '../../support/remotes/folder.ts';
import { remoteContract } from '../../support/remotes/remote-contract.ts';
import { openTarget, positionOf, range, recordOf } from '../../support/remotes/test-remote.ts';
import { duckdb, type S3, s3UnderTest, startS3 } from './support/lake.ts';

describe('S3', () => {
  const fixture = new Fixture({ after });
  let s3: S3;
  before(async () => {
    s3 = fixture.own(await startS3());
  });
  remoteContract(s3UnderTest, () => s3);

  test('credentials may come from the environment, and a folder may have any name', async t => {
    const { place, stored } = await s3.target('site=köln a+b&c');
    const { env } = process;
    new Fixture(t).defer(() => {
      process.env = env;
    });
    process.env = {};
    await assert.rejects(openTarget({ url: s3.url }, place), {
      kind: 'failed',
      message: /AWS_ACCESS_KEY_ID/,
    });
    process.env = { AWS_ACCESS_KEY_ID: s3.username, AWS_SECRET_ACCESS_KEY: s3.password };
    await using target = await openTarget({ url: s3.url }, place);
    await target.append(recordOf(place, 1));
    assert.deepEqual([await stored(), await target.position!()], [['{"n":1}'], positionOf(1)]);
  });

  test('a missing bucket is `failed`', async () => {
    await using target = await openTarget({ ...s3, url: s3.url.replace('lake', 'pond') }, 'x');
    await assert.rejects(target.append(recordOf('x', 1)), {
      kind: 'failed',
      message: /NoSuchBucket/,
    });
  });
});

for (const format of ['ndjson', 'parquet']) {
  test(`DuckDB reads a full ${format} file with all sorts of payloads`, async () => {
    await using fixture = new Fixture();
    const folder = makeFolder(fixture);
    const odd = ['{"n":\n9007199254740993}', 'text', '', '"\\ud800"', Buffer.of(255)];
    await using target = await openTarget({ url: `${folder.url}&format=${format}` }, 'all');
    await target.write(
      range(0, 99_999).map(n => recordOf('all', n, odd[n])),
      null,
      positionOf(99_999),
    );
    const rows = await duckdb(`select count(*) as rows, count(distinct topic) as topics,
      epoch_ms(min(time)::timestamp) as first, max(payload_base64) as bytes,
      max((try_cast(payload as json)->>'n')::bigint)::text as largest
      from '${folder.path}/all/*.${format}'`);
    assert.deepEqual(rows, [
      {
        rows: 100_000,
        topics: 20,
        first: positionOf(0).timeMs,
        bytes: '/w==',
        largest: '9007199254740993',
      },
    ]);
  });
}
