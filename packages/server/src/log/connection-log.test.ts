import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Broker } from '@godwit/broker';
import { type ConnectPacket, PacketType } from '@godwit/protocol';
import { RawClient, VirtualClock } from '@godwit/testkit';
import { MemoryNetwork } from '@godwit/transport';
import { ConnectionLog } from './connection-log.ts';
import { Log } from './log.ts';

interface World {
  readonly broker: Broker;
  readonly clock: VirtualClock;
  readonly lines: Record<string, unknown>[];
  connect(clientId: string, packet?: Partial<ConnectPacket>): Promise<RawClient>;
  close(): Promise<void>;
}

async function world(): Promise<World> {
  const clock = new VirtualClock();
  const lines: Record<string, unknown>[] = [];
  const log = new Log(
    { level: 'info', format: 'json' },
    { write: one => lines.push(JSON.parse(one)) },
  );
  await log.open();
  const broker = new Broker({
    clock,
    memoryBytes: () => 0,
    topics: { controlCharacters: 'refuse' },
  });
  const connections = new ConnectionLog(broker.refusals, log, clock);
  const network = new MemoryNetwork(clock.defer);
  network.listen('broker', stream => broker.accept(stream));
  return {
    broker,
    clock,
    lines,
    async connect(clientId, packet) {
      const client = new RawClient(network.connect('broker'), { clock, version: 5 });
      await client.connect({ clientId, keepAlive: 0, ...packet });
      return client;
    },
    async close() {
      await Promise.all([broker.close(), clock.settle()]);
      connections.close();
    },
  };
}

test('names the client and the cause of each end that it did not ask for', async () => {
  const { broker, clock, lines, connect, close } = await world();
  (await connect('polite')).send({ type: PacketType.disconnect, reasonCode: 0 });
  (await connect('unplugged')).stream.destroy();
  await connect('kicked');
  broker.disconnect('kicked');
  await broker.ban({ kind: 'clientId', value: 'eve' });
  await connect('eve');
  await connect('silent', { keepAlive: 10 });
  await connect('stays');
  await clock.advance(20_000);
  await close();
  assert.deepEqual(
    lines.map(({ msg, clientId, cause }) => `${msg} ${clientId} ${cause}`),
    [
      'connection ended unplugged lost',
      'connection ended kicked administrator',
      'connection refused eve banned',
      'connection ended silent keep_alive',
    ],
  );
});

test('a fight gets one warning, three lines a minute, and the time of its last round', async () => {
  const { clock, lines, connect } = await world();
  for (let round = 0; round <= 50; round += 1) {
    await clock.advance(1000);
    await connect('pump');
  }
  const lastAt = new Date(clock.wallMs()).toISOString();
  await clock.advance(60_000);
  assert.deepEqual(
    lines.map(({ level, clientId, more }) => [level, clientId, more]),
    [30, 30, 30, 40, 30].map((level, at) => [level, 'pump', at === 4 ? 47 : undefined]),
  );
  assert.match(String(lines[3].msg), /give each device its own/);
  assert.equal(lines[4].lastAt, lastAt);
});

test('when a router restarts, a thousand clients are named and the rest are counted', async () => {
  const { clock, lines, connect, close } = await world();
  const clients = await Promise.all(Array.from({ length: 1005 }, (_, at) => connect(`c${at}`)));
  for (const client of clients) client.stream.destroy();
  await clock.settle();
  await close();
  assert.equal(new Set(lines.flatMap(({ clientId }) => clientId ?? [])).size, 1000);
  assert.equal(lines.at(-1)!.more, 5);
});

test('names a refused topic', async () => {
  const { clock, lines, connect } = await world();
  const fields = {
    payload: new Uint8Array(1),
    qos: 0,
    packetId: 0,
    retain: false,
    dup: false,
  } as const;
  (await connect('script')).send({ type: PacketType.publish, topic: 'cellar\r', ...fields });
  await clock.settle();
  const [{ msg, clientId, topic }] = lines;
  assert.deepEqual([msg, clientId, topic], ['refused to publish', 'script', 'cellar\r']);
});

for (const [facts, isLogged] of [
  [{ cause: 'bad_credentials' }, true],
  [{ cause: 'not_authorized' }, true],
  [{ cause: 'bad_credentials', logins: [] }, false],
  [{ cause: 'not_authorized', rulePlace: null }, false],
  [{ cause: 'protocol' }, false],
  [{ cause: 'handshake' }, false],
  [{ cause: 'not_authorized', client: { clientId: '' } }, false],
] as const) {
  test(`${isLogged ? 'logs' : 'omits'} a refused CONNECT with ${JSON.stringify(facts)}`, async () => {
    const { broker, lines, close } = await world();
    broker.refusals.onEnd!({ kind: 'connect', client: { clientId: 'meter' }, ...facts } as never);
    await close();
    assert.equal(lines.length, Number(isLogged));
  });
}
