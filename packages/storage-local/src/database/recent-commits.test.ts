import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '@godwit/testkit';
import { MemoryDatabase } from '../testing/memory-database.ts';
import { DatabaseConnection } from './database-connection.ts';
import { RecentCommits } from './recent-commits.ts';

/** Fails over to a replica that has only the first commit. @returns the heads of the repeats */
async function repeatedHeads(count: number, size: number): Promise<string[]> {
  const clock = new VirtualClock();
  const data = new MemoryDatabase(clock);
  const connect = () => data.connect();
  const database = new DatabaseConnection({ clock, acceptsLoss: false, connect });
  const recent = new RecentCommits();
  const bytes = new Uint8Array(size);
  for (let number = 1; number <= count; number += 1) {
    const heads = { expected: number === 1 ? '' : `${number - 1}`, head: `${number}` };
    const added = [{ log: 'a', number, bytes }];
    equal(await recent.commit(database, { ...heads, added, removed: [], isReserved: false }), true);
  }
  data.states.length = 2;
  data.failOver(0);
  await recent.repeat(database);
  deepEqual(data.violations, []);
  return data.states.slice(2).map(({ head }) => head);
}

test('lost commits are repeated in a few large ones, of bounded count and size', async () => {
  deepEqual(await repeatedHeads(400, 10), ['257', '400']);
  deepEqual(await repeatedHeads(8, 300_000), ['4', '7', '8']);
});

test('no more than 32 MiB are kept', async () => {
  equal((await repeatedHeads(32, 1024 ** 2)).length, 31);
  deepEqual(await repeatedHeads(33, 1024 ** 2), []);
});

test('a commit without an answer is repeated, unless another writer has come between', async () => {
  for (const isOvertaken of [false, true]) {
    const clock = new VirtualClock();
    const data = new MemoryDatabase(clock);
    const connect = () => data.connect();
    const [database, cut] = [1, 2].map(
      () => new DatabaseConnection({ clock, acceptsLoss: false, connect }),
    );
    const recent = new RecentCommits();
    const empty = { added: [], removed: [], isReserved: false };
    await recent.commit(database, { ...empty, expected: '', head: 'one' });
    cut.close();
    await rejects(recent.commit(cut, { ...empty, expected: 'one', head: 'two' }));
    if (isOvertaken) {
      await database.call(table => table.commit({ ...empty, expected: 'one', head: 'other' }));
      equal(await recent.repeat(database), 'other');
      data.states.pop();
    }
    data.failOver(0);
    equal(await recent.repeat(database), isOvertaken ? 'one' : 'two');
    equal(database.repeatedCommits, 0);
  }
});
