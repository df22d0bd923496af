import { deepEqual, equal } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { PacketType, type SubscriptionRequest } from '@godwit/protocol';
import { systemClock } from '@godwit/runtime';
import type { RawClient } from '@godwit/testkit';
import { Metrics } from '../metrics/metrics.ts';
import { subscribe, testBroker } from '../testing/test-broker.ts';
import { Turns } from './turns.ts';

suite('Turns', () => {
  /** Turns with a loop that is turned by hand. */
  function byHand(): { turns: Turns; turn: () => void } {
    let deferred: (() => void)[] = [];
    const clock = { ...systemClock, defer: (call: () => void): void => void deferred.push(call) };
    const turn = (): void => {
      const calls = deferred;
      deferred = [];
      for (const call of calls) call();
    };
    return { turns: new Turns(clock, new Metrics()), turn };
  }

  test('a client has had its turn after a millisecond of work in a row', () => {
    const { turns } = byHand();
    const [one, other] = [{}, {}];
    turns.begin(one, 0);
    turns.add(800);
    equal(turns.isOver, false);
    turns.begin(one, 1024 * 1024);
    equal(turns.isOver, true, 'bytes count, too');
    turns.begin(other, 0);
    equal(turns.isOver, false);
  });

  test('those who wait go on in their order, as many in a turn of the loop as it has time for', () => {
    const { turns, turn } = byHand();
    const gone: number[] = [];
    for (let i = 0; i < 6; i += 1) {
      turns.begin({}, 0);
      turns.add(1_000);
      const { cancel } = turns.wait(() => gone.push(i));
      if (i === 1) cancel();
    }
    equal(gone.length, 0);
    turn();
    deepEqual(gone, [0, 2]);
    turns.begin({}, 0);
    turns.wait(() => gone.push(6));
    turn();
    turn();
    deepEqual(gone, [0, 2, 3, 4, 5, 6]);
    turn();
  });
});

suite('a client that asks for much', () => {
  const request = (filter: string): SubscriptionRequest => {
    return { filter, qos: 0, noLocal: false, retainAsPublished: false, retainHandling: 0 };
  };

  /** Whether `honest` has an answer to its PINGREQ before `busy` has what it waits for. */
  async function isHeardBefore(
    honest: RawClient,
    busy: RawClient,
    isLast: () => Promise<unknown>,
  ): Promise<boolean> {
    const order: string[] = [];
    honest.send({ type: PacketType.pingreq });
    await Promise.all([
      honest.expect(PacketType.pingresp, { timeoutMs: 1_000 }).then(() => order.push('honest')),
      isLast().then(() => order.push('busy')),
    ]);
    busy.stream.destroy();
    return order[0] === 'honest';
  }

  test('many packets: others are heard in between, and all of them are answered', async () => {
    const { connected, broker } = testBroker();
    const [busy, honest] = [await connected(), await connected()];
    for (let i = 0; i < 100; i += 1) {
      const subscriptions = Array.from({ length: 100 }, (_, n) => request(`${i}/${n}/+`));
      busy.send({ type: PacketType.subscribe, packetId: 1 + i, subscriptions });
    }
    const isLast = async (): Promise<void> => {
      for (let i = 0; i < 100; i += 1) {
        await busy.expect({ type: PacketType.suback, packetId: 1 + i }, { timeoutMs: 1_000 });
      }
    };
    equal(await isHeardBefore(honest, busy, isLast), true);
    equal(broker.metrics.subscriptions, 10_000);
  });

  test('one packet with many filters: one answer, in their order', async () => {
    const { connected, broker } = testBroker();
    const [busy, honest] = [await connected(), await connected()];
    const filters = Array.from({ length: 5_000 }, (_, n) => (n === 4_321 ? 'a/#/b' : `${n}`));
    busy.send({ type: PacketType.subscribe, packetId: 1, subscriptions: filters.map(request) });
    let reasonCodes: readonly number[] = [];
    const isSubscribed = async (): Promise<void> => {
      ({ reasonCodes } = await busy.expect(PacketType.suback, { timeoutMs: 1_000 }));
    };
    equal(await isHeardBefore(honest, busy, isSubscribed), true);
    equal(reasonCodes.length, 5_000);
    equal(reasonCodes.indexOf(0x8f), 4_321);
    equal(broker.metrics.protocolErrors, 0);
  });

  test('one that goes in the middle of it leaves nothing', async () => {
    const { connected, broker, settle } = testBroker();
    const busy = await connected();
    const filters = Array.from({ length: 5_000 }, (_, n) => `${n}`);
    busy.send({ type: PacketType.subscribe, packetId: 1, subscriptions: filters.map(request) });
    busy.stream.destroy();
    await settle();
    equal(broker.metrics.subscriptions, 0);
    equal(broker.metrics.sessions, 0);
  });

  test('filters that match few of many retained messages', async () => {
    const { connected, broker } = testBroker();
    for (let i = 0; i < 20_000; i += 1) broker.publish(`r/${i}/a`, '1', { retain: true });
    broker.publish('r/x/b', 'found', { retain: true });
    const [busy, honest] = [await connected(), await connected()];
    busy.send({
      type: PacketType.subscribe,
      packetId: 1,
      subscriptions: [request('+/+/b'), request('r/+/b')],
    });
    const isFound = async (): Promise<void> => {
      await busy.expect(PacketType.suback, { timeoutMs: 1_000 });
      await busy.expect(PacketType.publish, { timeoutMs: 1_000 });
      await busy.expect(PacketType.publish, { timeoutMs: 1_000 });
    };
    equal(await isHeardBefore(honest, busy, isFound), true);
  });

  test('a packet other than PUBLISH has a bound of its own', async () => {
    const { connected } = testBroker({ limits: { subscribeBytesMax: 100 } });
    const client = await connected();
    await subscribe(client, 'a');
    client.send({
      type: PacketType.subscribe,
      packetId: 1,
      subscriptions: [request('x'.repeat(100))],
    });
    await client.expect({ type: PacketType.disconnect, reasonCode: 0x95 });
  });
});
