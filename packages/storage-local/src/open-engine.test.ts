import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Fixture } from '@godwit/testkit/fixture';
import { openEngine } from './open-engine.ts';

test('has its directory for itself until it has stopped', async t => {
  const fixture = new Fixture(t);
  const { folder } = fixture;
  const directory = join(folder, 'data');
  const engine = await openEngine(directory);
  fixture.defer(() => engine.stop(60_000));
  await engine.start();
  await assert.rejects(openEngine(directory), /in use/);
  await engine.stop(60_000);
  const next = await openEngine(directory);
  fixture.defer(() => next.stop(60_000));
  await next.start();
});
