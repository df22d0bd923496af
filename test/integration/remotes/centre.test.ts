/** A site's bridge to a centre: `exactlyOnce`, `sendRetained`, and a message that takes minutes. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { BrokerOptions, MessageInit } from '@godwit/broker';
import { openEngine } from '@godwit/storage-local';
import { until } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { mosquittoMissing, startMosquitto } from '@godwit/testkit/mosquitto';
import { connectAsync } from 'mqtt';
import { skipWhereMissing } from '../../support/installed.ts';
import { startFlow } from '../../support/remotes/running-flow.ts';
import { SkippingClock } from '../../support/remotes/skipping-clock.ts';
import { SlowLine } from '../../support/remotes/slow-line.ts';
import { range } from '../../support/remotes/test-remote.ts';
import { watchBroker } from '../../support/remotes/watch-broker.ts';
import { socketBroker } from '../../support/server.ts';

const needsMosquitto = { skip: skipWhereMissing(mosquittoMissing) };
const trusting = { topics: { trustedUsers: ['site*'] }, hooks: { authenticate: () => true } };
const siteOf = (port: number) => ({
  url: `mqtt://127.0.0.1:${port}?exactlyOnce=true`,
  username: 'site7',
});
const message = (topic: string, text: string, retain = false): MessageInit => ({
  topic,
  payload: Buffer.from(text),
  qos: 1,
  retain,
});

async function startCentre(fixture: Fixture, options: BrokerOptions = {}) {
  const engine = await openEngine(fixture.folder);
  const centre = fixture.own(
    await socketBroker({ ...trusting, engine, readers: { all: { filters: ['#'] } }, ...options }),
  );
  return { ...centre, ...(await watchBroker(fixture, centre.broker)) };
}

describe('a site and its centre', { concurrency: true }, () => {
  test('messages arrive once and with their time, although acknowledgements get lost', async t => {
    const fixture = new Fixture(t);
    const { broker, port, texts, messages } = await startCentre(fixture);
    const line = await SlowLine.open(fixture, port, { bytesPerSecond: 30_000, delayMs: 50 });
    const site = fixture.own(
      await startFlow(siteOf(line.port), '{topic}', { payload: 'string(payload) + " " + time' }),
    );
    await site.publish(range(0, 599).map(String));
    for (const count of [100, 300]) await until(() => texts.length >= count).then(() => line.cut());
    await site.drained();
    await until(() => texts.at(-1)!.startsWith('599'));
    assert.deepEqual(texts.map(Number.parseFloat), range(0, 599));
    const { timesMs } = (await broker.reader('all').read(1000, 1e6))!;
    assert.deepEqual(
      [...timesMs],
      texts.map(text => Date.parse(text.split(' ')[1])),
    );
    assert.deepEqual(
      [...messages[0].userProperties].map(([name]) => name),
      ['godwit-via'],
    );
  });

  test('each kind of refused message is a dead letter, and the others arrive once', async t => {
    const fixture = new Fixture(t);
    const { port, texts } = await startCentre(fixture, {
      limits: {
        topicLevelsMax: 4,
        payloadBytesMax: 100,
        packetBytesMax: 5000,
        retainedMessagesMax: 1,
      },
      hooks: {
        ...trusting.hooks,
        authorizePublish: async (_, { topic }) => topic !== 'site/denied',
      },
    });
    const site = fixture.own(await startFlow(siteOf(port), '{topic}'));
    const bad = [
      message('site/denied', 'x'),
      message('site/a/b/c/d', 'x'),
      message('site/a', 'x'.repeat(200)),
      message('site/a', 'x'.repeat(6000)),
      message('site/second', 'x', true),
    ];
    const good = (n: number): MessageInit => message('site/a', `${n}`, true);
    await site.broker.publishDurably([good(0), ...bad.flatMap((one, n) => [one, good(n + 1)])]);
    await site.drained();
    await until(() => texts.includes('5'));
    assert.deepEqual([texts.map(Number), site.status().deadLetters], [range(0, 5), 5]);
  });

  for (const [ending, dead] of [
    ['its rule comes', 0],
    ['a later message passes', 300],
    ['an operator resumes the flow', 300],
  ] as const) {
    test(`a refused backlog waits until ${ending}`, async t => {
      const fixture = new Fixture(t);
      let hasRule = false;
      const { port, texts } = await startCentre(fixture, {
        hooks: {
          ...trusting.hooks,
          authorizePublish: (_, { topic }) => hasRule || topic === 'site/free',
        },
      });
      const site = fixture.own(await startFlow(siteOf(port), '{topic}'));
      const backlog = range(1, 300).map(String);
      await site.flows.setPaused('f', true);
      await site.broker.publishDurably([message('site/free', 'first')]);
      await site.publish(backlog);
      await site.flows.setPaused('f', false);
      await site.until(({ state }) => state === 'paused');
      assert.equal(site.status().deadLetters, 0);
      hasRule = ending === 'its rule comes';
      if (ending === 'an operator resumes the flow')
        await site.flows.setPaused('f', false).then(site.drained);
      await site.broker.publishDurably([message('site/free', 'last')]);
      await until(() => texts.includes('last'));
      assert.deepEqual(texts, ['first', ...backlog.slice(dead), 'last']);
      assert.equal(site.status().deadLetters, dead);
    });
  }

  test('a gateway that returns after its replacement claims no loss', async t => {
    const fixture = new Fixture(t);
    const remote = { ...siteOf((await startCentre(fixture)).port), clientId: 'site7/gateway' };
    const old = fixture.own(await startFlow(remote, '{topic}'));
    await old.broker.publishDurably(range(1, 5).map(n => message('site/a', `${n}`, true)));
    await old.drained().then(() => old.flows.setPaused('f', true));
    const spare = fixture.own(await startFlow(remote, '{topic}'));
    await spare.publish(['6']).then(spare.drained);
    await spare.flows.setPaused('f', true);
    await old.flows.setPaused('f', false);
    await old.publish(['7']).then(old.drained);
    assert.deepEqual(old.flows.alarms(), []);
  });

  test('a full centre makes the site wait, and no message overtakes another', async t => {
    const fixture = new Fixture(t);
    const { port, texts, broker } = await startCentre(fixture, {
      readers: { all: { filters: ['#'], bytesMax: 1024, whenFull: 'refuse' } },
    });
    const site = fixture.own(await startFlow(siteOf(port), '{topic}'));
    await site.publish(['1'.padEnd(600), '2'.padEnd(600), '3']);
    await site.until(({ error }) => /quota/i.test(error ?? ''));
    broker.reader('all').done(1);
    await until(() => texts.length >= 3);
    assert.deepEqual(texts.map(Number), [1, 2, 3]);
  });

  for (const [lack, options, error] of [
    ['trust', { hooks: trusting.hooks }, /"site7".* topics.trustedUsers/],
    ['a verified name', { topics: trusting.topics }, /must authenticate/],
    ['storage', trusting, /storage.dataDir/],
  ] as const) {
    test(`without ${lack} at the centre, the flow says what to set`, async t => {
      const fixture = new Fixture(t);
      const site = fixture.own(
        await startFlow(siteOf(fixture.own(await socketBroker(options)).port), 'a'),
      );
      await site.until(({ state }) => state === 'failed');
      assert.match(site.status().error!, error);
    });
  }

  test('a reconnection repeats no retained message that a Godwit has', async t => {
    const fixture = new Fixture(t);
    const { port, texts, broker, messages } = await startCentre(fixture);
    const site = fixture.own(await startFlow(siteOf(port), '{topic}', { sendRetained: true }));
    await site.flows.setPaused('f', true);
    await site.broker.publishDurably(range(1, 100).map(n => message(`site/${n}`, `${n}`, true)));
    await site.flows.setPaused('f', false);
    await site.until(({ counts }) => counts.done === 200);
    await broker.publishDurably([message('site/7', '', true)]);
    await site.flows.setPaused('f', false);
    await site.until(({ counts }) => counts.done === 300);
    await until(() => texts.length >= 102);
    assert.deepEqual(texts, [...range(1, 100).map(String), '', '7']);
    const refills = messages.filter(one => new Map(one.userProperties).has('godwit-refill'));
    assert.deepEqual(refills, messages.slice(-1));
  });

  for (const version of ['5', '3.1.1']) {
    test(
      `with MQTT ${version}, Mosquitto gets the state that it lacks, and keeps its own`,
      needsMosquitto,
      async t => {
        const fixture = new Fixture(t);
        const url = `mqtt://127.0.0.1:${fixture.own(await startMosquitto()).port}`;
        const office = fixture.own(await connectAsync(url), client => client.end(true));
        const site = fixture.own(
          await startFlow({ url: `${url}?version=${version}` }, '{topic}', { sendRetained: true }),
        );
        await site.flows.setPaused('f', true);
        await site.broker.publishDurably([
          message('site/a', 'old', true),
          message('site/b', 'old', true),
        ]);
        await site.flows.skip('f');
        await office.publishAsync('site/a', 'newer', { qos: 1, retain: true });
        await site.flows.setPaused('f', false);
        await site.until(({ counts }) => counts.done === 2);
        const state: string[] = [];
        office.on('message', (topic, payload) => state.push(`${topic} ${payload}`)).subscribe('#');
        await until(() => state.length === 2);
        assert.deepEqual(state.sort(), ['site/a newer', 'site/b old']);
      },
    );
  }

  test(
    'asking for state leaves the subscription of a shared connection working',
    needsMosquitto,
    async t => {
      const fixture = new Fixture(t);
      const url = `mqtt://127.0.0.1:${fixture.own(await startMosquitto()).port}`;
      const office = fixture.own(await connectAsync(url), client => client.end(true));
      const r = { url: `${url}?exactId=true`, clientId: 'site7' };
      const site = fixture.own(await startFlow(r, '{topic}'));
      await site.broker.publishDurably([message('mode', 'day', true)]);
      const { texts } = await watchBroker(fixture, site.broker);
      const up = { name: 'f', from: 'mode', to: 'r:mode', sendRetained: true };
      await site.flows.apply({
        remotes: { r },
        flows: [up, { name: 'down', from: 'r:mode', to: 'mode' }],
      });
      await site.until(({ counts }) => counts.done > 0 && site.flows.list()[1].state === 'flowing');
      await office.publishAsync('mode', 'night', { qos: 1, retain: true });
      await until(() => texts.includes('night'));
      assert.deepEqual(texts, ['day', 'night']);
    },
  );

  test('a message that takes longer than the keep alive is sent once', needsMosquitto, async t => {
    const fixture = new Fixture(t);
    const clock = new SkippingClock();
    const { port } = fixture.own(await startMosquitto());
    const line = await SlowLine.open(fixture, port, {
      bytesPerSecond: 4000,
      pass: ms => clock.skip(ms),
    });
    const site = fixture.own(
      await startFlow({ url: `mqtt://127.0.0.1:${line.port}` }, 'a', {}, clock),
    );
    await site.publish(['1', 'x'.repeat(320_000), '2']).then(site.drained);
    assert.partialDeepStrictEqual(site.status(), { deadLetters: 0, lastError: null });
    assert.ok(line.sentBytes < 321_000);
  });
});
