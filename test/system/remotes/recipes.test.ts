/** Runs the page of recipes as it is printed. Only the addresses of servers and files are replaced. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { sparkplugBytes } from '@godwit/testkit/sparkplug';
import { startMariadb } from '../../support/remotes/mariadb.ts';
import { startPostgres } from '../../support/remotes/postgres.ts';
import { becomes, burstAndBacklog, example, startFlowBroker } from './support/flow-broker.ts';
import { startInflux } from './support/influx.ts';
import { startKafka } from './support/kafka.ts';

const devices = 'Zigbee2MQTT, Tasmota and Shelly';

type Messages = (n: number) => [topic: string, payload: string | Uint8Array][];

/** The devices' own clocks stand still, as they seem to during a burst. */
const deviceMessages: Messages = n => [
  ['zigbee2mqtt/button', `{"v":${n}}`],
  ['tele/plug/SENSOR', `{"Time":"2026-03-01T11:00:00","v":${n}}`],
  [
    'burst/events/rpc',
    `{"src":"burst","method":"NotifyStatus","params":{"ts":1772359200,"v":${n}}}`,
  ],
];
/** Device messages that lack usual fields. Five of them still have a reading to store. */
const incompleteMessages = [
  ['tele/few/SENSOR', '{}'],
  ['tele/few/SENSOR', '{"v":1}'],
  ['tele/few/SENSOR', '{"Time":1772359200,"v":1}'],
  [
    'few/events/rpc',
    '{"src":"few","method":"NotifyFullStatus","params":{"ts":1.33,"ble":{},"v":1}}',
  ],
  [
    'few/events/rpc',
    '{"src":"few","method":"NotifyEvent","params":{"ts":1772359200,"events":[{"component":"input:0","id":0,"event":"single_push","ts":1772359200}]}}',
  ],
  ['few/events/rpc', '{"src":"few","method":"NotifyStatus"}'],
  ['few/events/rpc', '{"method":"NotifyStatus","params":{"v":1}}'],
  ['few/events/rpc', '{"src":"few","method":"NotifyStatus","params":{"ts":null,"v":1}}'],
];
const tagMessages: Messages = n => {
  const values = [
    { id: 'new', v: n, q: true, t: n },
    { id: 'same', v: 0, q: true, t: 0 },
  ];
  return [['plc/burst', JSON.stringify({ values })]];
};
const nodeMessages: Messages = n => {
  const metric = { alias: 1, value: n, ...(n === 0 && { name: 'v', type: 3 }) };
  const payload = sparkplugBytes([metric], { timeMs: 1_772_359_200_000 + n, seq: n % 256 });
  return [[`spBv1.0/hall/${n === 0 ? 'NBIRTH' : 'NDATA'}/burst`, payload]];
};

/** For each recipe: its server, its messages, a query that counts their rows, and its result. */
const tableRecipes = [
  [
    `${devices} into PostgreSQL`,
    startPostgres,
    deviceMessages,
    "select count(*) from readings where name = 'v'",
    ['1800'],
  ],
  [
    `${devices} into InfluxDB`,
    startInflux,
    deviceMessages,
    'select count(v) from zigbee, tasmota, shelly',
    ['600', '600', '600'],
  ],
  [
    'Sparkplug into InfluxDB',
    startInflux,
    nodeMessages,
    "select count(value) from tags where node = 'burst'",
    ['600'],
  ],
  [
    "A PLC's array into MariaDB",
    startMariadb,
    tagMessages,
    "select count(*) from tags where plc = 'burst'",
    ['601'],
  ],
] as const;

describe('the recipes', { concurrency: 2 }, () => {
  test('A LoRaWAN uplink into Kafka', async t => {
    await using kafka = await startKafka();
    const block = example('recipes.md', t.name, { 'kafka.example': kafka.plainAddress });
    await using broker = await startFlowBroker(block('toml'));
    await broker.shell(block('sh'));
    await broker.until(flow => flow.counts.done === 1);
    const records = await kafka.messages('uplinks');
    assert.equal(records.map(({ key, value }) => `${key}|${value}`).join('\n'), block('text'));
    const [, topic, sample] = /-t (\S+) -m '(.*)'/.exec(block('sh'))!;
    await burstAndBacklog(broker, () => [[topic, sample]]);
    assert.equal((await kafka.messages('uplinks')).length, 601);
  });

  for (const [heading, start, messagesOf, count, rows] of tableRecipes) {
    test(heading, async () => {
      await using db = await start();
      const host = start === startInflux ? 'influx.example' : 'db.example';
      const block = example('recipes.md', heading, { [host]: new URL(db.url).host });
      await db.sql(block('sql'));
      await using broker = await startFlowBroker(block('toml'));
      await broker.shell(block('sh'));
      await becomes(() => db.sql(block('sql', 1)), block('text').split('\n'));
      await burstAndBacklog(broker, messagesOf);
      assert.deepEqual(await db.sql(count), rows);
      await broker.until(flow => flow.deadLetters === 0 && (flow.skippedRows ?? 599) === 599);
      if (start === startMariadb) {
        const metrics = await (await fetch(`http://127.0.0.1:${broker.adminPort}/metrics`)).text();
        assert.match(metrics, /^godwit_flow_skipped_rows_total\{flow="tags"\} 599$/m);
      }
      if (messagesOf === deviceMessages) {
        for (const [topic, payload] of incompleteMessages) await broker.publish(topic, payload);
        await becomes(
          () => db.sql(count),
          start === startInflux ? ['603', '602', '600'] : ['1805'],
        );
        await broker.until(flow => flow.deadLetters === 0);
      }
      if (start === startPostgres) {
        const names = await db.sql("select distinct name from readings where device = 'few'");
        assert.deepEqual(names, ['v']);
      }
      if (heading !== `${devices} into InfluxDB`) return;
      // A point with a wrong type costs no other point, and no text breaks out of its tag or field.
      const text = 'a=1, b\\" c\nzigbee temperature=0\\';
      await Promise.all([
        broker.publish('zigbee2mqtt/x', '{"temperature":"warm"}'),
        broker.publish('zigbee2mqtt/a=1, "b"', JSON.stringify({ note: text })),
      ]);
      await broker.until(
        flow => flow.name !== 'zigbee' || (flow.deadLetters === 1 && flow.counts.done === 602),
      );
      assert.deepEqual(await db.sql('select device, note from zigbee'), [`a=1, "b"|${text}`]);
    });
  }
});
