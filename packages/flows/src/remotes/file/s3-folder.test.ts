import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bucketUrl } from './s3-folder.ts';

test("a bucket is part of Amazon's host name, unless it has dots or an endpoint", () => {
  const urlOf = (url: string): string => bucketUrl(new URL(url), 'eu-west-1');
  assert.equal(urlOf('s3://lake/a'), 'https://lake.s3.eu-west-1.amazonaws.com');
  assert.equal(urlOf('s3://my.lake'), 'https://s3.eu-west-1.amazonaws.com/my.lake');
  assert.equal(urlOf('s3://lake?endpoint=http://s3.example/'), 'http://s3.example/lake');
});
