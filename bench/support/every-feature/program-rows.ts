/** The libraries, and the flows, each beside a Node program that does the same with other libraries. */
import type { Fixture } from '@godwit/testkit/fixture';
import { parse } from 'protobufjs';
import { relay } from './broker-rows.ts';
import { type Chunk, chunksOf, Pump } from './pump.ts';
import { mosquitto, program, type Row, type Side, serve } from './row.ts';

const proto =
  'syntax = "proto3"; message Reading { uint32 id = 1; double temp = 2; string state = 3; }';

function busRow(readers: number): Row {
  return {
    name: `broker.publish to ${readers} × broker.subscribe`,
    peer: 'Aedes',
    start: async fixture => [
      await program(fixture, 'bus', readers),
      await program(fixture, 'aedesBus', readers),
    ],
  };
}

function embeddedRow(name: string, hook: string): Row {
  const traffic = { chunks: () => chunksOf(40_000, 200) };
  return {
    name,
    peer: 'Aedes',
    start: async fixture => [
      await relay(fixture, await program(fixture, 'embedded', hook), traffic),
      await relay(fixture, await program(fixture, 'aedes', hook), traffic),
    ],
  };
}

const receiving: Row = {
  name: 'the client receives on 20,000 topics',
  peer: 'MQTT.js',
  async start(fixture) {
    const chunks = chunksOf(40_000, 200);
    const sideOf = async (name: string): Promise<Side> => {
      const { port } = await mosquitto(fixture, []);
      const { pids } = await program(fixture, name, port);
      const from = await (await Pump.open(fixture, port)).subscribe('done');
      return { pids, round: () => from.send(chunks, () => from.more(1)) };
    };
    return [await sideOf('receiver'), await sideOf('mqttjsReceiver')];
  },
};

/** A flow from `site/#` to `out/…`, beside Mosquitto and a program with MQTT.js. @param outputs for each message */
function flowRow(
  name: string,
  keys: (fixture: Fixture) => string[],
  chunks: () => Chunk[],
  outputs = 1,
): Row {
  const sideOf = async (fixture: Fixture, port: number, pids: number[]): Promise<Side> => {
    const to = await (await Pump.open(fixture, port)).subscribe('out/#');
    const [from, all] = [await Pump.open(fixture, port), chunks()];
    return {
      pids,
      pinged: { port },
      round: () => from.send(all, count => to.more(outputs * count)),
    };
  };
  return {
    name: `a flow with ${name}`,
    peer: 'Mosquitto and MQTT.js',
    async start(fixture, command) {
      const flow = [
        '[[flows]]',
        'name = "f"',
        'from = "site/#"',
        'to = "out/{topic}"',
        ...keys(fixture),
      ];
      const own = await serve(fixture, command, ['storage.dataDir = "data"', ...flow]);
      const peer = await mosquitto(fixture, []);
      const converter = await program(fixture, 'converter', peer.port, name, proto);
      return [
        await sideOf(fixture, own.port, [own.pid]),
        await sideOf(fixture, peer.port, [peer.pid, converter.pid]),
      ];
    },
  };
}

function protobufChunks(): Chunk[] {
  const type = parse(proto).root.lookupType('Reading');
  const bytesOf = (id: number): Uint8Array =>
    type.encode({ id, temp: id / 7, state: 'ok' }).finish();
  return chunksOf(10_000, 500, n => ({ payload: Buffer.from(bytesOf(n)) }));
}

function tasmotaChunks(): Chunk[] {
  return chunksOf(3000, 500, n => ({
    payload: JSON.stringify({
      Time: new Date(1.8e12 + 10_000 * n).toISOString().slice(0, 19),
      ENERGY: { Total: n / 100, Power: n % 900, Voltage: 230, Current: 0.4 },
    }),
  }));
}

const bridge: Row = {
  name: 'a flow to another broker, stored',
  peer: "Mosquitto's bridge",
  async start(fixture, command) {
    const chunks = chunksOf(10_000, 500, () => ({ qos: 1 }));
    const centre = await mosquitto(fixture, []);
    const to = await (await Pump.open(fixture, centre.port)).subscribe('site/#');
    const own = await serve(fixture, command, [
      'storage.dataDir = "data"',
      `remotes.centre.url = "mqtt://127.0.0.1:${centre.port}"`,
      'flows = [{ name = "up", from = "site/#", to = "centre:{topic}" }]',
    ]);
    const peer = await mosquitto(fixture, [
      'connection up',
      `address 127.0.0.1:${centre.port}`,
      'topic site/# out 1',
    ]);
    const sideOf = async ({ pid, port }: typeof peer): Promise<Side> => {
      const from = await Pump.open(fixture, port);
      return {
        pids: [pid],
        pinged: { port },
        round: () => from.send(chunks, count => to.more(count)),
      };
    };
    return [await sideOf(own), await sideOf(peer)];
  },
};

export const programRows: readonly Row[] = [
  busRow(1),
  busRow(50),
  embeddedRow('an embedded broker', 'none'),
  embeddedRow('an asynchronous authorizePublish', 'async'),
  receiving,
  flowRow(
    'Protobuf',
    fixture => [
      'decode = "protobuf"',
      `proto = "${fixture.write('r.proto', proto)}"`,
      'type = "Reading"',
    ],
    protobufChunks,
  ),
  flowRow(
    'each and a time zone',
    () => [
      'each = "payload.flatten()"',
      `when = 'type(item) in [double, int]'`,
      `payload = '{"name": index, "value": item, "at": timestamp(payload.Time, "Europe/Berlin")}'`,
    ],
    tasmotaChunks,
    4,
  ),
  bridge,
];
