/** Brokers that follow each other on a database in memory, with real cache folders. */
import { deepEqual, equal, notEqual } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { systemClock } from '@godwit/runtime';
import type { RecordTable, TableRecord } from '@godwit/storage/adapter';
import { VirtualClock } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { CacheFolder } from './cache-folder.ts';
import { DatabaseConnection } from './database-connection.ts';
import type { DatabaseTerm } from './database-term.ts';
import { Standby } from './standby.ts';

function world(t: TestContext) {
  const fixture = new Fixture(t);
  const clock = new VirtualClock();
  const data = { head: '', standby: '', records: [] as readonly TableRecord[] };
  const recordsOf = (log: string) => data.records.filter(one => one.log === log);
  const table: RecordTable = {
    inspect: async () => ({ risks: [], roomBytes: Number.POSITIVE_INFINITY }),
    note: async name => data[name],
    setNote: async (name, text) => void Object.assign(data, { [name]: text }),
    ends: async log => [recordsOf(log)[0]?.number ?? 0, recordsOf(log).at(-1)?.number ?? 0],
    read: async (log, from, countMax) =>
      recordsOf(log)
        .filter(({ number }) => number >= from)
        .slice(0, countMax),
    async commit({ expected, head, added, removed }) {
      if (data.head !== expected) return data.head === head;
      const isKept = ({ log, number }: TableRecord): boolean =>
        !removed.some(one => one.log === log && number >= one.first && number < one.end);
      Object.assign(data, { head, records: [...data.records, ...added].filter(isKept) });
      return true;
    },
    close() {},
  };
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
      database: new DatabaseConnection({ clock, acceptsLoss: false, connect: async () => table }),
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
  const dump = { ...data };
  await serve();
  Object.assign(data, dump);
  const newId = await serve();
  notEqual(newId, id);
  equal(await serve(), newId);
  deepEqual(losses, ['first']);
});
