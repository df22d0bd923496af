/** Runs the seeds of a site and its centre. `SITE_SEEDS` sets their number. */
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { SitePair } from '../src/sites/site-pair.ts';
import { runSite } from '../src/sites/site-run.ts';

const count = Number(process.env.SITE_SEEDS ?? 12);
/** In seed 70, the first connection of a restored site breaks. */
const seeds = new Set([...Array.from({ length: count }, (_, at) => at + 1), 70]);

for (const seed of seeds)
  test(`a site and its centre agree after cuts, kills and restores: seed ${seed}`, () =>
    runSite(seed));

test('a right that is taken away from a connected site fails its flow, until it is back', async () => {
  let isAllowed = true;
  await using pair = await SitePair.start({
    query: 'exactlyOnce=true',
    flows: [{ name: 'down', from: 'r:down/#', to: '{topic}' }],
    centre: { hooks: { authorizeSubscribe: () => isAllowed, waitsForRight: () => true } },
  });
  const { site, centre, clock } = pair;
  const setRight = async (value: boolean): Promise<string> => {
    isAllowed = value;
    await centre.await(centre.broker.reauthorize());
    await clock.advance(65_000);
    return site.flows.list()[0].state;
  };
  equal(await setRight(false), 'failed');
  match(site.flows.alarms()[0].message, /Not authorized.* down\/#/);
  await centre.publish('down/recipe', 'new', { retain: true });
  await clock.advance(1000);
  deepEqual(site.seen, []);
  equal(await setRight(true), 'flowing');
  deepEqual([site.textsOf('down/recipe'), site.flows.alarms()], [['new'], []]);
});

const twoWays = [
  { name: 'down', from: 'r:#', to: '{topic}' },
  { name: 'up', from: '#', to: 'r:{topic}', sendRetained: true },
];

for (const first of ['site', 'centre'] as const) {
  for (const text of ['new', '']) {
    test(`a site's "${text}" outlives an older value of the ${first} at a restored centre`, async () => {
      for (const seed of [1, 2, 3]) {
        await using pair = await SitePair.start({
          seed,
          query: 'exactlyOnce=true',
          flows: twoWays,
        });
        const { site, centre } = pair;
        await pair[first].publish('a', 'old', { retain: true, qos: 1 });
        await pair.settle();
        const backup = await centre.backup();
        await site.publish('a', text, { retain: true, qos: 1 });
        await pair.settle();
        // In the first seed, the flow from the centre is back long before the other.
        await site.await(site.flows.setPaused('up', seed === 1));
        await centre.restore(backup);
        await pair.clock.advance(60_000);
        await site.await(site.flows.setPaused('up', false));
        await pair.settle();
        deepEqual([site.valueOf('a'), centre.valueOf('a')], [text, text]);
        deepEqual(site.textsOf('a'), ['old', text]);
      }
    });
  }
}

for (const isCrossing of [false, true]) {
  for (const text of ['new', '']) {
    const when = isCrossing ? 'before' : 'after';
    test(`a site's "${text}", written ${when} an older value came, outlives that value in a centre's backup`, async () => {
      await using pair = await SitePair.start({ query: 'exactlyOnce=true', flows: twoWays });
      const { site, centre, clock } = pair;
      const values = (): string[] => [site.valueOf('a'), centre.valueOf('a')];
      pair.isDown = true;
      pair.cut();
      await centre.publish('a', 'old', { retain: true, qos: 1 });
      const backup = await centre.backup();
      await (isCrossing ? clock.advance(3000) : pair.settle());
      await site.publish('a', text, { retain: true, qos: 1 });
      await pair.settle();
      deepEqual(values(), [text, text]);
      await site.await(site.flows.setPaused('up', true));
      await centre.restore(backup);
      await clock.advance(60_000);
      await site.await(site.flows.setPaused('up', false));
      await pair.settle();
      deepEqual(values(), [text, text]);
    });
  }
}

test("a centre's value that follows the site's within a second stays, although it has had to wait", async () => {
  await using pair = await SitePair.start({ query: 'exactlyOnce=true', flows: twoWays });
  const { site, centre, clock } = pair;
  await site.publish('a', 'asked', { retain: true, qos: 1 });
  await clock.advanceUntil(() => centre.valueOf('a') === 'asked', 1000);
  pair.cut();
  await centre.publish('a', 'done', { retain: true, qos: 1 });
  await pair.settle();
  deepEqual([site.valueOf('a'), centre.valueOf('a')], ['done', 'done']);
});

test('a site offers its own write again only before it has compared, and not for an echo', async () => {
  await using pair = await SitePair.start({ query: 'exactlyOnce=true', flows: twoWays });
  const { site, centre } = pair;
  const queuedBy = async (act: () => Promise<unknown>): Promise<number> => {
    const before = site.broker.reader('up').stats.lastNumber;
    await act();
    await pair.settle();
    return site.broker.reader('up').stats.lastNumber - before;
  };
  const fields = { retain: true, qos: 1 } as const;
  const whileCut = async (): Promise<void> => {
    pair.isDown = true;
    pair.cut();
    await site.publish('a', 'site', fields);
  };
  // A centre that has had no message from the site gets a refill.
  await queuedBy(() => site.publish('b', 'first', fields));
  equal(await queuedBy(whileCut), 1);
  // The upload reads the centre's value, and drops it as a loop.
  equal(await queuedBy(() => centre.publish('a', 'centre', fields)), 1);
});

test("a refill does not return the centre's deletion, which is older than the site's value", async () => {
  await using pair = await SitePair.start({ query: 'exactlyOnce=true', flows: twoWays });
  const { site, centre, clock } = pair;
  const run = async (flow: string | null): Promise<void> => {
    for (const name of ['up', 'down']) await site.await(site.flows.setPaused(name, name !== flow));
    await clock.advance(3000);
  };
  await run(null);
  await centre.publish('a', '', { retain: true, qos: 1 });
  await clock.advance(3000);
  await site.publish('a', 'new', { retain: true, qos: 1 });
  for (const flow of ['down', 'up', 'down']) await run(flow);
  await site.await(site.flows.setPaused('up', false));
  await pair.settle();
  deepEqual([site.valueOf('a'), centre.valueOf('a')], ['new', 'new']);
});

test("a restored site's value with an expiry, whose time is unknown, replaces no newer one", async () => {
  await using pair = await SitePair.start({ query: 'exactlyOnce=true', flows: twoWays });
  const { site, centre } = pair;
  await site.publish('a', 'old', { retain: true, properties: { messageExpiryInterval: 3600 } });
  await pair.settle();
  const backup = await site.backup();
  await centre.publish('a', 'new', { retain: true });
  await pair.settle();
  await site.restore(backup);
  await pair.settle();
  deepEqual([site.valueOf('a'), centre.valueOf('a')], ['new', 'new']);
});

test("on topics that only go up, a refill undoes another client's deletion, but not its value", async () => {
  await using pair = await SitePair.start({ query: 'exactlyOnce=true', flows: [twoWays[1]] });
  const { site, centre } = pair;
  for (const topic of ['a', 'b']) await site.publish(topic, 'site', { retain: true });
  await pair.settle();
  await centre.publish('a', '', { retain: true });
  await centre.publish('b', 'other', { retain: true });
  for (const isPaused of [true, false]) await site.await(site.flows.setPaused('up', isPaused));
  await pair.settle();
  deepEqual([centre.valueOf('a'), centre.valueOf('b')], ['site', 'other']);
});
