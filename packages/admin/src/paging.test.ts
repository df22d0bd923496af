import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { Pager } from './http/pager.ts';
import { adminBench, json } from './testing/admin-bench.ts';

/** A list of numbers that counts its steps and its open walks. */
function numbers(length: number) {
  const seen = { steps: 0, open: 0 };
  function* items(): Generator<number> {
    seen.open += 1;
    try {
      for (let at = 0; at < length; at += 1, seen.steps += 1) yield at;
    } finally {
      seen.open -= 1;
    }
  }
  return { name: 'numbers', items, seen };
}

test('cursors read a list in one pass', async () => {
  const pager = new Pager(new VirtualClock());
  const list = numbers(10_000);
  const found: number[] = [];
  let cursor: string | null | undefined = 'start';
  while (cursor) {
    const query: { limit: number; offset: number; cursor: string } = {
      limit: 100,
      offset: 0,
      cursor,
    };
    const page = await pager.page(list, query);
    found.push(...page.items);
    cursor = page.cursor;
  }
  deepEqual(found, [...Array(10_000).keys()]);
  deepEqual(list.seen, { steps: 10_000, open: 0 });
});

test('abandoned cursors are bounded and expire', async () => {
  const clock = new VirtualClock();
  const pager = new Pager(clock);
  const list = numbers(10);
  const query = { limit: 1, offset: 3 };
  deepEqual(await pager.page(list, query), { items: [3], next: 4 });
  equal(list.seen.open, 0);
  const { cursor } = await pager.page(list, { ...query, cursor: 'start' });
  for (let count = 0; count < 100; count += 1)
    await pager.page(list, { ...query, cursor: 'start' });
  equal(list.seen.open, 64);
  await rejects(pager.page(list, { ...query, cursor: cursor! }), { status: 409 });
  await clock.advance(300_000);
  equal(list.seen.open, 0);
});

test('a cursor skips no client when earlier ones leave, and works once', async t => {
  const { call, client } = await adminBench(t);
  for (const id of ['a1', 'b1', 'a2', 'a3']) await client(id);
  const first = await json(await call('/api/v1/clients?search=a&limit=1&cursor=start'));
  deepEqual([first.items[0].clientId, first.next, first.total], ['a1', 1, 3]);
  await call('/api/v1/clients/a1', { method: 'DELETE' });
  equal((await call(`/api/v1/bans?search=a&cursor=${first.cursor}`)).status, 400);
  equal((await call('/api/v1/clients?sort=clientId&cursor=start')).status, 400);
  const path = `/api/v1/clients?cursor=${first.cursor}&search=a`;
  const { items, cursor } = await json(await call(path));
  deepEqual([items[0].clientId, items[1].clientId, cursor], ['a2', 'a3', null]);
  equal((await call(path)).status, 409);
});

test('retained messages come by cursor', async t => {
  const { call, broker } = await adminBench(t);
  for (const topic of ['a', 'b', 'c']) broker.publish(topic, topic, { retain: true });
  const first = await json(await call('/api/v1/retained?limit=2&cursor=start'));
  const second = await json(await call(`/api/v1/retained?cursor=${first.cursor}`));
  deepEqual([...first.items, ...second.items].map(({ topic }) => topic).sort(), ['a', 'b', 'c']);
});
