/** A worker that acknowledges only full batches gets them, although a slow start gives it four messages. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { acknowledge, Workshop } from '../testing/workshop.ts';

const wide = { receiveMaximum: 1000 };

test('a worker waits only for its first batch, also if the next one fills slowly', async () => {
  const shop = await Workshop.open({ workerSilenceSeconds: 2 });
  const worker = await shop.worker('batches', 'a', wide);
  await shop.send(100);
  const { seconds } = await shop.doBatches(worker, 100, 1);
  ok(seconds > 2 && seconds < 5, `${seconds} s`);
  await shop.send(105, {}, 100);
  equal((await shop.hold(worker, 60)).length, 5);
  await shop.send(200, {}, 105);
  equal((await shop.hold(worker, 0.25)).length, 95);
});

test('a worker gets its batch from the backlog of another home', async () => {
  const shop = await Workshop.open({ workerSilenceSeconds: 2 });
  await shop.worker('stuck', 'a', { receiveMaximum: 1 });
  await shop.send(201);
  const worker = await shop.worker('batches', 'b', wide);
  equal((await shop.doBatches(worker, 100, 1)).texts.length, 100);
});

test('a worker that was only slow gets no more until it has caught up', async () => {
  const shop = await Workshop.open({ workerSilenceSeconds: 10 });
  const worker = await shop.worker('slow', 'a', wide);
  await shop.send(100);
  const held = await shop.hold(worker, 10.5);
  equal(held.length, 16);
  let gotMore = 0;
  for (const packet of held.slice(0, 10)) {
    acknowledge(worker, packet);
    gotMore += (await shop.hold(worker, 3)).length;
  }
  equal(gotMore, 1);
});

for (const home of ['a', 'b'])
  test(`a silent worker leaves half of the backlog to a slow one on home ${home}`, async () => {
    const shop = await Workshop.open({ workerSilenceSeconds: 2 });
    const silent = await shop.worker('silent', 'a', wide);
    await shop.worker('slow', home, { receiveMaximum: 1 });
    await shop.send(100);
    equal((await shop.hold(silent, 60)).length, 50);
  });

test('a worker that is offline does not count for the even share', async () => {
  const shop = await Workshop.open({ workerSilenceSeconds: 2 });
  (await shop.worker('gone', 'a')).stream.destroy();
  const worker = await shop.worker('batches', 'a', wide);
  await shop.send(100);
  equal((await shop.hold(worker, 10)).length, 100);
});

test('a silent worker gets no more of the traffic that another one keeps up with', async () => {
  const shop = await Workshop.open({ workerSilenceSeconds: 2 });
  const silent = await shop.worker('silent', 'a', wide);
  const fast = await shop.worker('fast', 'a', wide);
  for (let sent = 0; sent < 60; sent += 2) {
    await shop.send(sent + 2, {}, sent);
    await shop.work(fast, 1);
  }
  equal((await shop.hold(silent)).length, 2);
});

for (const held of [0, 1])
  test(`a minute with ${held} of its four messages does not widen a worker's window`, async () => {
    const shop = await Workshop.open({ workerSilenceSeconds: 2 });
    const worker = await shop.worker('slow', 'a', wide);
    await shop.worker('stuck', 'b', { receiveMaximum: 1 });
    await shop.send(held);
    equal((await shop.hold(worker, 60)).length, held);
    await shop.send(100, {}, held);
    equal((await shop.hold(worker, held === 0 ? 1.25 : 0.25)).length, 4 - held);
  });

test('a worker that reconnects gets its next batch at once', async () => {
  const shop = await Workshop.open({ workerSilenceSeconds: 2 });
  const worker = await shop.worker('batches', 'a', wide);
  await shop.send(20);
  await shop.doBatches(worker, 20, 1);
  await shop.hold(worker, 3);
  worker.stream.destroy();
  await shop.send(100, {}, 20);
  await shop.world.clock.advance(40_000);
  equal((await shop.hold(await shop.connect('batches', 'a', wide), 0.25)).length, 20);
});

for (const [workerSilenceSeconds, visitsMax] of [
  [2, 5],
  [60, 63],
])
  test(`a silence of ${workerSilenceSeconds} s may span connections of a second each`, async () => {
    const shop = await Workshop.open({ workerSilenceSeconds });
    let worker = await shop.worker('batches', 'a', wide);
    await shop.send(100);
    for (let visits = 1; (await shop.hold(worker, 1.25)).length < 100; visits += 1) {
      ok(visits < visitsMax);
      worker.stream.destroy();
      await shop.world.clock.advance(2750);
      worker = await shop.connect('batches', 'a', wide);
    }
  });

for (const seconds of [0.5, 1, 1.5, 10])
  test(`a worker that flushes every ${seconds} s gets four times as many each time`, async () => {
    const shop = await Workshop.open({ workerSilenceSeconds: 60 });
    const worker = await shop.worker('timer', 'a', wide);
    await shop.send(340);
    const sizes: number[] = [];
    while (sizes.length < 4) {
      const held = await shop.hold(worker, seconds);
      sizes.push(held.length);
      for (const packet of held) acknowledge(worker, packet);
    }
    deepEqual(sizes, [4, 16, 64, 256]);
  });

test('a worker with long jobs holds four for as long as the option says', async () => {
  const shop = await Workshop.open({ workerSilenceSeconds: 30 });
  const worker = await shop.worker('slow', 'a', wide);
  await shop.send(100);
  equal((await shop.hold(worker, 29)).length, 4);
  equal((await shop.hold(worker, 5)).length, 96);
});

test('a worker with a window of its own gets it at once', async () => {
  const shop = await Workshop.open({ workerSilenceSeconds: 60 });
  const worker = await shop.worker('pool', 'a', { receiveMaximum: 32 });
  await shop.send(100);
  equal((await shop.hold(worker, 0.25)).length, 32);
});
