/** Runs the recipe of the guide to presence as printed, with two seconds in place of five minutes. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { startPostgres } from '../../support/remotes/postgres.ts';
import { startWebhook } from '../../support/remotes/webhook.ts';
import { Site } from '../../support/site.ts';
import { becomes, example, startFlowBroker } from './support/flow-broker.ts';

test('A table of devices, and an alarm', async t => {
  const site = new Site(t);
  const db = site.own(await startPostgres());
  const pager = site.own(await startWebhook());
  const block = example('presence.md', t.name, {
    'db.example': new URL(db.url).host,
    'pager.example': new URL(pager.url).host,
    'offlineDelaySeconds = 300': 'offlineDelaySeconds = 2',
  });
  await db.sql(block('sql'));
  const broker = site.own(await startFlowBroker(block('toml')));
  const connect = (clientId: string) =>
    site.connectTo(broker.url, { clientId, protocolVersion: 4 });
  const rows = () =>
    db.sql(
      "select id, online::text, reason from devices where id <> 'test' and since > now() - interval '1 hour' order by id",
    );
  const alarms = () =>
    pager.requests
      .map(({ body }) => JSON.parse(body).text)
      .filter(text => !text.startsWith('test'));
  const [press] = [await connect('press'), await connect('pump')];
  await becomes(rows, ['press|true|', 'pump|true|']);
  press.stream.destroy();
  await becomes(rows, ['press|false|connection_lost', 'pump|true|']);
  await becomes(alarms, ['press is away: connection_lost']);

  await broker.until(({ waitingMessages }) => waitingMessages === 0);
  await broker.server.kill();
  await broker.server.start();
  await becomes(rows, ['press|false|connection_lost', 'pump|false|restart']);
  await becomes(() => alarms().at(-1), 'pump is away: restart');
  const api = `http://127.0.0.1:${broker.adminPort}/api/v1`;
  await fetch(`${api}/retained/message?topic=$presence/press`, { method: 'DELETE' });
  await becomes(rows, ['pump|false|restart']);
  deepEqual(
    (await broker.flows()).map(({ deadLetters }) => deadLetters),
    [0, 0],
  );
});
