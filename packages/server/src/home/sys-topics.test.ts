import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { Broker } from '@godwit/broker';
import { bytes, RawClient, until, VirtualClock } from '@godwit/testkit';
import { memoryPair } from '@godwit/transport';
import { TestHomes } from '../testing/test-homes.ts';
import { SysTopics } from './sys-topics.ts';

test('what changed is published after each interval, retained', async () => {
  const clock = new VirtualClock();
  const broker = new Broker({ clock });
  const sys = new SysTopics(broker, clock);
  const value = (name: string): string | undefined => {
    const payload = broker.inspector.retainedMessage(`$SYS/broker/${name}`)?.payload;
    return payload === undefined ? undefined : new TextDecoder().decode(payload);
  };
  sys.start(10);
  await clock.settle();
  match(value('version') ?? '', /^godwit version \d/);
  equal(value('uptime'), '0 seconds');
  equal(value('clients/connected'), '0');
  equal(value('load/publish/received/1min'), '0.00');
  broker.metrics.messagesReceived += 100;
  await clock.advance(10_000);
  equal(value('uptime'), '10 seconds');
  equal(value('publish/messages/received'), '100');
  // 600 a minute, of which a minute's average has 1 - e^(-1/6) after ten seconds
  equal(value('load/publish/received/1min'), '92.11');
  sys.stop();
  await clock.advance(60_000);
  equal(value('uptime'), '10 seconds');
});

test('sent packets, shared subscriptions and expired sessions are counted', async () => {
  const clock = new VirtualClock();
  const broker = new Broker({ clock });
  const value = (name: string): string =>
    new TextDecoder().decode(broker.inspector.retainedMessage(`$SYS/broker/${name}`)?.payload);
  new SysTopics(broker, clock).start(1);
  const [near, far] = memoryPair(clock.defer);
  broker.accept(far);
  const client = new RawClient(near, { clock, version: 5 });
  await client.connect({ properties: { sessionExpiryInterval: 1 } });
  client.send(bytes`82 10 00 01 00 00 0a 24 73 68 61 72 65 2f 67 2f 74 01`); // $share/g/t
  client.send(bytes`32 06 00 01 74 00 02 00`); // PUBLISH to t with QoS 1
  client.send(bytes`c0 00`); // PINGREQ
  await clock.advance(1_000);
  equal(value('messages/sent'), '5'); // CONNACK, SUBACK, PUBLISH, PUBACK, PINGRESP
  equal(value('messages/inflight'), '1');
  equal(value('shared_subscriptions/count'), '1');
  near.destroy();
  await clock.advance(3_000);
  equal(value('clients/expired'), '1');
});

test('the sums go on without a home that has never answered, and say that it is missing', async () => {
  await using homes = await TestHomes.start();
  await homes.connect(homes.keyAt(2));
  await homes.stop(1);
  const [{ broker, homeAdmin }] = homes.servers;
  const clock = new VirtualClock();
  const sys = new SysTopics(broker, clock);
  const value = (name: string): string =>
    new TextDecoder().decode(broker.inspector.retainedMessage(`$SYS/broker/${name}`)?.payload);
  sys.join(homeAdmin!);
  sys.start(10);
  await until(() => value('uptime') === '0 seconds');
  deepEqual([value('homes/missing'), value('clients/connected')], ['1', '1']);
  await homes.start(1);
  await homes.linked();
  await homes.connect(homes.keyAt(1));
  await clock.advance(10_000);
  await until(() => value('uptime') === '10 seconds');
  deepEqual([value('homes/missing'), value('clients/connected')], ['0', '2']);
});
