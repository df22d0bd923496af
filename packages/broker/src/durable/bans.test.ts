import { deepEqual, equal, rejects } from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ReasonCode } from '@godwit/protocol';
import { durableWorld } from '../testing/durable-world.ts';

suite('bans after a crash', () => {
  test('hold on, those that are over and those that were taken back do not', async () => {
    const world = await durableWorld({}, true);
    await world.broker.ban({ kind: 'clientId', value: 'bad', reason: 'noise' });
    await world.broker.ban({ kind: 'address', value: '198.51.100.0/24', seconds: 60 });
    await world.broker.ban({ kind: 'username', value: 'eve', seconds: 10 });
    await world.broker.ban({ kind: 'username', value: 'ada' });
    equal(await world.broker.unban('username', 'ada'), true);
    const before = world.broker.bans;

    const next = await world.crash(20_000);
    deepEqual(next.broker.bans, [before[0], before[1]]);
    const { reasonCode } = await next.client().connect({ clientId: 'bad' });
    equal(reasonCode, ReasonCode.banned);
    await next.settle();
    equal(next.engine.bans.values.size, 2, 'what is over is not kept');

    const last = await next.crash(60_000);
    deepEqual(last.broker.bans, [before[0]]);
  });

  test("a tenant's ban is stored and copied in a form that version 0.8.0 cannot widen", async () => {
    const world = await durableWorld({}, true);
    await world.broker.ban({ kind: 'clientId', value: 'box', mountPoint: 't/a/' });
    const [key, copy] = [
      'clientId box\0t/a/',
      { kind: 'clientId', value: 'box\0t/a/', reason: '' },
    ];
    deepEqual(world.broker.inspector.storedBans.read(key), copy);
    const record = new TextDecoder().decode(world.engine.bans.values.get(key));
    deepEqual(JSON.parse(record), { ...copy, expiresAtMs: null });
    const next = await world.crash();
    deepEqual(next.broker.bans, world.broker.bans);
    equal((await next.client().connect({ clientId: 'box' })).reasonCode, 0);
  });

  test('those of the options are not stored, and stay as they say', async () => {
    const bans = [{ kind: 'clientId', value: 'bad', reason: 'configured' }] as const;
    const world = await durableWorld({ bans }, true);
    await world.broker.ban({ kind: 'clientId', value: 'worse' });
    deepEqual([...world.engine.bans.values.keys()], ['clientId worse']);
    const next = await world.crash();
    deepEqual(
      next.broker.bans.map(({ value, reason }) => [value, reason]),
      [
        ['bad', 'configured'],
        ['worse', ''],
      ],
    );
  });

  test('one that there is no room to store is in force, and its owner hears of it', async () => {
    const world = await durableWorld({}, true);
    world.engine.setFull(true);
    await rejects(world.broker.ban({ kind: 'clientId', value: 'bad' }), { code: 'full' });
    equal((await world.client().connect({ clientId: 'bad' })).reasonCode, ReasonCode.banned);
  });
});
