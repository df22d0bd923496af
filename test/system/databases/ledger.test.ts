/**
 * Two brokers on one database, behind nginx, with the Paho client for Go. Brokers and databases are
 * killed, caches deleted and links cut. Nothing acknowledged is lost, and no QoS 2 message comes twice.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { until } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { repeats } from '@godwit/testkit/internal';
import {
  mariaDatabase,
  postgresDatabase,
  redisDatabase,
  type TestDatabase,
} from '../../support/databases/database-servers.ts';
import { type Member, startPair } from './pair-with-ledger.ts';

const databases = {
  Redis: redisDatabase,
  PostgreSQL: postgresDatabase,
  MariaDB: () => mariaDatabase(),
  MySQL: () => mariaDatabase(true),
};

/** Each fault returns the step that mends it, which runs once clients are served again. */
type Fault = (active: Member, database: TestDatabase) => Promise<() => unknown>;

const faults: Record<string, Fault> = {
  async 'kill of the broker'(active) {
    active.program.kill('SIGKILL');
    await active.program.outcome;
    active.deleteCache();
    return () => active.start();
  },
  async 'stop of the broker'(active) {
    active.program.kill('SIGTERM');
    assert.equal((await active.program.outcome).code, 0);
    return () => active.start();
  },
  async 'cut link'(active) {
    active.line.isDown = true;
    active.line.cut();
    await until(() => active.state === 'no longer');
    return () => (active.line.isDown = false);
  },
  async 'kill and start of the database'(_, { server }) {
    await server.kill();
    await server.start();
    return () => {};
  },
  async 'deleted cache'(active) {
    const { length } = active.program.output;
    active.deleteCache();
    await until(() => active.program.output.includes('no longer', length));
    return () => {};
  },
  async 'pause of the broker until it is replaced'(active) {
    const { length } = active.other.program.output;
    const resume = active.program.freeze();
    await until(() => active.other.program.output.includes('is the active one', length));
    resume();
    return () => {};
  },
};

const rounds = Array.from({ length: repeats(1, 2) }, () => Object.entries(faults));

for (const [name, start] of Object.entries(databases).slice(0, repeats(3, 4))) {
  test(`a pair on ${name} keeps the ledger through every fault`, async t => {
    const fixture = new Fixture(t);
    const database = fixture.own(await start());
    const { pair, ledger, traffic, activeMember, finish } = await startPair(fixture, database.url);
    for (const [title, fault] of rounds.flat()) {
      await traffic(500);
      const active = await activeMember();
      ledger.step = title;
      const sinceMs = systemClock.monotonicMs();
      const mend = await fault(active, database);
      await traffic(20);
      t.diagnostic(
        `${title}: served again after ${Math.round(systemClock.monotonicMs() - sinceMs)} ms`,
      );
      await mend();
    }
    t.diagnostic(await finish());
    for (const { program } of pair) assert.doesNotMatch(program.output, /has gone back/);
  });
}
