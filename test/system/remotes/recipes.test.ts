/** Runs the page of recipes as it is printed. Only the addresses of servers and files are replaced. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { startMariadb } from '../../support/remotes/mariadb.ts';
import { startPostgres } from '../../support/remotes/postgres.ts';
import { becomes, example, startFlowBroker } from './support/flow-broker.ts';
import { startInflux } from './support/influx.ts';
import { startKafka } from './support/kafka.ts';

const devices = 'Zigbee2MQTT, Tasmota and Shelly';

describe('the recipes', { concurrency: 2 }, () => {
  test('A LoRaWAN uplink into Kafka', async t => {
    const kafka = await startKafka();
    t.after(kafka.close);
    const block = example('recipes.md', t.name, { 'kafka.example': kafka.plainAddress });
    await using broker = await startFlowBroker(block('toml'));
    await broker.shell(block('sh'));
    await broker.until(flow => flow.counts.done === 1);
    const records = await kafka.messages('uplinks');
    assert.equal(records.map(({ key, value }) => `${key}|${value}`).join('\n'), block('text'));
  });

  for (const [heading, host, start] of [
    [`${devices} into PostgreSQL`, 'db.example', startPostgres],
    [`${devices} into InfluxDB`, 'influx.example', startInflux],
    ["A PLC's array into MariaDB", 'db.example', startMariadb],
  ] as const) {
    test(heading, async t => {
      const db = await start();
      t.after(db.close);
      const block = example('recipes.md', heading, { [host]: new URL(db.url).host });
      await db.sql(block('sql'));
      await using broker = await startFlowBroker(block('toml'));
      await broker.shell(block('sh'));
      await broker.until(flow => flow.counts.done === 1);
      await becomes(() => db.sql(block('sql', 1)), block('text').split('\n'));
      if (start !== startInflux) return;
      // A point with a wrong type costs no other point, and no text breaks out of its tag or field.
      const text = 'a=1, b\\" c\nzigbee temperature=0\\';
      await Promise.all([
        broker.publish('zigbee2mqtt/x', '{"temperature":"warm"}'),
        broker.publish('zigbee2mqtt/a=1, "b"', JSON.stringify({ note: text })),
      ]);
      await broker.until(
        flow => flow.name !== 'zigbee' || (flow.deadLetters === 1 && flow.counts.done === 2),
      );
      assert.deepEqual(await db.sql('select device, note from zigbee'), [`a=1, "b"|${text}`]);
    });
  }
});
