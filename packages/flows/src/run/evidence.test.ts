import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SeededRandom } from '@godwit/testkit';
import { FlowWorld } from '../testing/flow-world.ts';

const numbers = (count: number, first = 0): string[] =>
  Array.from({ length: count }, (_, i) => `${first + i}`);
const ascending = (texts: string[]): string[] => texts.toSorted((a, b) => Number(a) - Number(b));
const fiveKeys = { to: 'r:hook', key: 'payload % 5' };

describe('a failure that may be the fault of the message or the target', () => {
  for (const [title, flow] of Object.entries({
    'many keys': fiveKeys,
    'one key': { to: 'r:hook' },
    'a table': { to: 'r:table' },
  })) {
    it(`${title}: it is the message's if others succeed, and none of them is sent twice`, async () => {
      const world = await FlowWorld.start(flow);
      world.remote.answer = text => (['7', '8'].includes(text) ? 'either' : null);
      await world.publish(numbers(50));
      await world.drained();
      deepEqual(await world.dead(), ['7: no, (hidden)', '8: no, (hidden)']);
      deepEqual(ascending(world.remote.payloads), [...numbers(7), ...numbers(41, 9)]);
      deepEqual(world.status.counts, { done: 48, dead: 2, filtered: 0, dropped: 0, loop: 0 });
    });

    it(`${title}: it is the target's if nothing succeeds, however long that lasts`, async () => {
      const world = await FlowWorld.start(flow);
      await world.publish(numbers(10));
      world.remote.answer = () => 'either';
      for (let n = 10; n < 200; n += 10) await world.publish(numbers(10, n), {}, 60_000);
      deepEqual([world.status.waitingMessages, world.status.stuck?.payload], [190, '10']);
      world.remote.answer = () => null;
      await world.drained();
      deepEqual([await world.dead(), world.status.stuck], [[], null]);
      for (const key of numbers(5)) {
        const isOfKey = (text: string): boolean => Number(text) % 5 === Number(key);
        deepEqual(world.remote.payloads.filter(isOfKey), numbers(200).filter(isOfKey));
      }
    });
  }

  for (const silent of ['0', '500', '999']) {
    it(`a timeout of message ${silent} holds up the other keys' backlog only once`, async () => {
      const world = await FlowWorld.start({
        to: 'r:hook',
        key: `payload == ${silent} ? 9 : payload % 5`,
      });
      world.remote.answer = text => (text === silent ? 'either' : null);
      world.remote.delayMs = text => (text === silent ? 30_000 : 0);
      await world.publish(numbers(1200), {}, 35_000);
      deepEqual([world.remote.records.length, world.status.deadLetters], [1199, 0]);
      await world.clock.advance(30_000);
      deepEqual(
        [world.remote.records.length, await world.dead()],
        [1199, [`${silent}: no, (hidden)`]],
      );
    });
  }

  it('timeouts of all messages make no dead letter, and the order of each key stays', async () => {
    const world = await FlowWorld.start(fiveKeys);
    Object.assign(world.remote, { answer: () => 'either', delayMs: () => 30_000 });
    await world.publish(numbers(20), {}, 900_000);
    Object.assign(world.remote, { answer: () => null, delayMs: () => 1 });
    await world.clock.advance(200_000);
    deepEqual([await world.dead(), world.status.waitingMessages], [[], 0]);
    deepEqual(ascending(world.remote.payloads.slice(-20)), numbers(20));
  });

  it('the last message waits for a later one, and what came before it is done', async () => {
    const world = await FlowWorld.start(fiveKeys);
    world.remote.answer = text => (text === '4' ? 'either' : null);
    await world.publish(numbers(5), {}, 600_000);
    deepEqual([world.status.state, world.status.waitingMessages], ['waiting', 1]);
    await world.publish(['5']);
    await world.drained();
    deepEqual([world.remote.payloads.join(''), world.status.deadLetters], ['01235', 1]);
  });

  it('an operator sees the message and sets aside just that one', async () => {
    const world = await FlowWorld.start({ to: 'r:hook' });
    equal(await world.run(world.flows.setAside('f')), 0);
    world.remote.answer = text => (text === '1' ? 'target' : null);
    await world.publish(numbers(4), {}, 600_000);
    const { topic, payload, reason } = world.status.stuck!;
    deepEqual([topic, payload, reason], ['a/b', '1', 'no, (hidden)']);
    equal(await world.run(world.flows.setAside('f')), 1);
    await world.drained();
    deepEqual(
      [world.remote.payloads.join(''), await world.dead()],
      ['023', ['1: set aside: no, (hidden)']],
    );
  });

  it('a message that recovers after it was overtaken is followed by the newer one again', async () => {
    const world = await FlowWorld.start({ to: 'r:hook' });
    world.remote.answer = text =>
      text === '0' && world.remote.records.length === 0 ? 'either' : null;
    await world.publish(numbers(3));
    await world.drained();
    equal(world.remote.payloads.join(''), '1012');
  });

  it('a rate limit makes no dead letter', async () => {
    for (const perSecond of [0.2, 3, 40]) {
      const world = await FlowWorld.start({ to: 'r:hook', key: 'payload' });
      const startMs = world.clock.monotonicMs();
      const allowed = (): number => 5 + ((world.clock.monotonicMs() - startMs) / 1000) * perSecond;
      world.remote.answer = () => (world.remote.records.length < allowed() ? null : 'either');
      await world.publish(numbers(100), {}, 900_000);
      deepEqual([ascending(world.remote.payloads), await world.dead()], [numbers(100), []]);
    }
  });

  it('a good message that fails just before an outage is a dead letter, and not lost', async () => {
    const world = await FlowWorld.start(fiveKeys);
    const { remote } = world;
    remote.answer = text => (text === '0' || remote.records.length === 4 ? 'either' : null);
    await world.publish(numbers(5), {}, 60_000);
    deepEqual([remote.payloads.join(''), await world.dead()], ['1234', ['0: no, (hidden)']]);
  });

  it('among outages and random errors, only the bad messages become dead letters', async () => {
    const world = await FlowWorld.start(fiveKeys);
    const { remote, clock } = world;
    const random = new SeededRandom(1);
    const isBad = (text: string): boolean => Number(text) % 37 === 3;
    let downUntilMs = 0;
    remote.answer = text => {
      if (random.uint32() % 150 === 0)
        downUntilMs = clock.monotonicMs() + (random.uint32() % 20_000);
      const fails = isBad(text) || clock.monotonicMs() < downUntilMs || random.uint32() % 20 === 0;
      return fails ? 'either' : null;
    };
    for (let n = 0; n < 1000; n += 5)
      await world.publish(numbers(5, n), {}, random.uint32() % 8000);
    remote.answer = text => (isBad(text) ? 'either' : null);
    await world.publish(numbers(5, 1005));
    await world.drained();
    const all = [...numbers(1000), ...numbers(5, 1005)];
    deepEqual(
      ascending([...new Set(remote.payloads)]),
      all.filter(text => !isBad(text)),
    );
    equal(world.status.deadLetters, all.filter(isBad).length);
  });
});

describe('a streak of refusals', () => {
  for (const to of ['r:hook', 'r:table']) {
    it(`${to}: pauses the flow with all messages in order, until the target is mended`, async () => {
      const world = await FlowWorld.start({ to });
      world.remote.answer = () => 'record';
      await world.publish(numbers(1500), {}, 60_000);
      await world.restart();
      await world.clock.advance(60_000);
      match(
        world.alarms,
        /^flow "f" is paused: the target refused \d+ messages in a row: no, \(hidden\)$/,
      );
      world.remote.answer = () => null;
      await world.drained();
      deepEqual([world.remote.payloads, world.status.state], [numbers(1500), 'flowing']);
    });

    it(`${to}: ends by itself with a message that succeeds, and its retry pauses nothing`, async () => {
      const world = await FlowWorld.start({ to });
      world.remote.answer = text => (text === 'good' ? null : 'record');
      await world.publish([...numbers(2500), 'good']);
      await world.drained();
      await world.run(world.flows.retry('f'));
      await world.drained();
      deepEqual([world.remote.payloads, world.status.deadLetters], [['good'], 2500]);
    });
  }

  it('does not count rows that the table has already', async () => {
    const world = await FlowWorld.start({ to: 'r:table' });
    world.remote.answer = () => 'repeat';
    await world.publish(numbers(300), {}, 1000);
    deepEqual([world.status.state, world.status.deadLetters], ['flowing', 300]);
  });

  it('moves on by one batch when an operator resumes the flow', async () => {
    const world = await FlowWorld.start({});
    world.remote.refuses = () => true;
    await world.publish(numbers(150), {}, 5000);
    deepEqual([world.status.state, world.status.deadLetters], ['paused', 99]);
    await world.run(world.flows.setPaused('f', false));
    await world.drained();
    equal(world.status.deadLetters, 150);
  });

  it('of a rule with a typo keeps the backlog until the rule is corrected', async () => {
    const world = await FlowWorld.start({ payload: 'payload.tmep' });
    await world.publish(
      numbers(1500).map(n => `{"temp": ${n}}`),
      {},
      60_000,
    );
    match(
      world.alarms,
      /^flow "f" is paused: the rule failed on \d+ messages in a row: payload: payload.tmep is missing$/,
    );
    ok(world.log.length === 1, world.log.join());
    await world.reload({ payload: 'payload.temp' });
    await world.drained();
    deepEqual(world.remote.payloads, numbers(1500));
  });

  it('of a rule ends by itself with a message that the rule can handle', async () => {
    const world = await FlowWorld.start({ payload: 'payload.temp' });
    await world.publish(numbers(1500), {}, 60_000);
    await world.publish(['{"temp": 1}']);
    await world.drained();
    deepEqual([world.remote.payloads, world.status.deadLetters], [['1'], 1500]);
  });
});
