/**
 * A pair of brokers with a ledger and a running flow, through ten failovers of its database to a
 * replica that lacks acknowledged messages. Nothing is lost or repeated, and nobody has to act.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { until } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import {
  managedPostgres,
  managedRedis,
  startManaged,
} from '../../support/databases/lagging-replicas.ts';
import { startRedis } from '../../support/remotes/redis.ts';
import { password } from '../../support/remotes/test-remote.ts';
import { startPair } from './pair-with-ledger.ts';

const failovers = 10;

for (const [name, kind] of Object.entries({ Redis: managedRedis, PostgreSQL: managedPostgres })) {
  test(`a pair on ${name} keeps the ledger and its flow through ${failovers} failovers`, async t => {
    const fixture = new Fixture(t);
    const office = fixture.own(await startRedis());
    const target = await office.target('ledger');
    const file = fixture.write(
      'godwit.toml',
      `remotes.office.url = "${office.url.replace('//', `//:${password}@`)}"
      flows = [{ name = "up", from = "ledger", to = "office:${target.place}" }]`,
    );
    const database = await startManaged(fixture, kind);
    const { pair, ledger, traffic, activeMember, finish } = await startPair(fixture, database.url, [
      '-c',
      file,
    ]);
    for (let round = 1; round <= failovers; round += 1) {
      const failover = await database.addReplica();
      const active = await activeMember();
      const { length } = active.program.output;
      const isSilent = round % 2 === 0;
      // In every third round, the brokers close their ports before the replica is promoted.
      const isSlow = round % 3 === 0;
      ledger.step = `failover ${round} (${isSilent ? 'frozen' : 'dead'}${isSlow ? ', slow' : ''})`;
      await traffic(200);
      failover.cutOff();
      await traffic(50);
      await failover.fail(isSilent);
      if (isSlow) await until(() => active.program.output.includes('no longer', length));
      await failover.promote();
      const sinceMs = systemClock.monotonicMs();
      await until(() => active.program.output.includes('stored again', length));
      await traffic(20);
      const tookMs = Math.round(systemClock.monotonicMs() - sinceMs);
      t.diagnostic(`${ledger.step}: served ${tookMs} ms after the promotion`);
      await failover.removeOld();
    }
    t.diagnostic(await finish());
    const forwarded = await until(async () => {
      const numbers = await target.stored();
      const found = new Set(numbers);
      return [...ledger.acked].every(number => found.has(number)) ? numbers : undefined;
    });
    assert.equal(new Set(forwarded).size, forwarded.length);
    for (const { program } of pair) assert.doesNotMatch(program.output, /has gone back|paused/);
  });
}
