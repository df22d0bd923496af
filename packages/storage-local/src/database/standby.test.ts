/** Brokers that follow each other on a database in memory, with real cache folders. */
import { deepEqual, equal, notEqual } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import { VirtualClock } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { CacheFolder } from './cache-folder.ts';
import { DatabaseConnection } from './database-connection.ts';
import type { DatabaseTerm } from './database-term.ts';
import { Standby } from './standby.ts';

function world(t: TestContext) {
  const fixture = new Fixture(t);
  const clock = new VirtualClock();
  const data = new MemoryDatabase(clock);
  const losses: string[] = [];

  /** Lets virtual time and the real files go on until `work` is done. */
  async function run<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    void Promise.allSettled([work]).then(() => (isDone = true));
    while (!isDone)
      await Promise.all([clock.advance(1), new Promise<void>(next => systemClock.defer(next))]);
    return work;
  }

  /** @returns a function that lets this broker serve one term, and resolves with the data's id */
  function broker(name: string) {
    const cache = new CacheFolder(fixture.path(name), 'memory');
    fixture.defer(() => cache.close());
    const standby = new Standby({
      database: new DatabaseConnection({
        clock,
        acceptsLoss: false,
        connect: () => data.connect(),
      }),
      cache,
      aloneMsMax: 3_600_000,
      onFault(error) {
        if (error !== null) throw error;
      },
      onLoss: () => losses.push(name),
    });
    return async (): Promise<string> => {
      const term: DatabaseTerm = await run(standby.takeOver(new AbortController().signal));
      await run(term.close());
      return term.dataId;
    };
  }
  return { data, losses, broker };
}

test('the data keeps its id when brokers take turns', async t => {
  const { losses, broker } = world(t);
  const [first, second] = [broker('first'), broker('second')];
  const id = await first();
  deepEqual([await second(), await first(), losses], [id, id, []]);
});

test('a database that has gone back is reported, and its data gets one new id', async t => {
  const { data, losses, broker } = world(t);
  const serve = broker('first');
  const id = await serve();
  const dump = [...data.states];
  await serve();
  data.states = dump;
  const newId = await serve();
  notEqual(newId, id);
  equal(await serve(), newId);
  deepEqual(losses, ['first']);
});
