/** A running broker whose remote hangs, or whose filter at a remote changes. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { eventually } from '@godwit/testkit';
import { startMosquitto } from '../../support/remotes/mosquitto.ts';
import { startPostgres } from '../../support/remotes/postgres.ts';
import { becomes, startFlowBroker } from './support/flow-broker.ts';

test('SIGTERM while a write hangs ends with code 0; every row arrives once, with all digits', async () => {
  await using db = await startPostgres();
  await db.sql('create table ids (id bigint)');
  await using broker = await startFlowBroker(`
[remotes.db]
url = "${db.url}"
username = "godwit"
passwordFile = "/etc/godwit/password"
[[flows]]
name = "out"
from = "a"
to = "db:ids"
payload = '{"id": payload.id}'`);
  await broker.publish('a', '{"id": 1}');
  await broker.until(flow => flow.counts.done === 1);
  db.server.signal('SIGSTOP');
  await broker.publish('a', '{"id": 9007199254740993}');
  await broker.publish('a', '{"id": 3}');
  assert.equal(await broker.server.kill('SIGTERM'), 0);
  db.server.signal('SIGCONT');
  await broker.server.start();
  await becomes(() => db.sql('table ids'), ['1', '9007199254740993', '3']);
});

test('after a reload, the old filter is gone from the session at the remote', async () => {
  await using cloud = await startMosquitto();
  await using broker = await startFlowBroker(`
[remotes.cloud]
url = "${cloud.url}"
username = "site7"
passwordFile = "/etc/godwit/password"
[[flows]]
name = "down"
from = "cloud:a/#"
to = "in/{topic}"`);
  const received = await broker.subscribe('in/#');
  await broker.untilFlowing();
  writeFileSync(broker.configFile, readFileSync(broker.configFile, 'utf8').replace(':a/#', ':b/#'));
  broker.server.signal('SIGHUP');
  await eventually(() => assert.match(cloud.log(), /godwit-down-\w+ a\/#/));
  await cloud.publish('a/1', ['old']);
  await cloud.publish('b/1', ['new']);
  await becomes(() => received, ['in/b/1 new']);
});
