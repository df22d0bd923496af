/**
 * The time that a flow takes for a batch of 1,000 rows of which 5 % are bad, beside a clean batch. It
 * runs from the moment that the batch is queued until the rows are committed and the dead letters are durable.
 *
 *     npm run bench -- bad-rows
 */
import { sleep, systemClock } from '@godwit/runtime';
import { startMariadb } from '../../test/support/remotes/mariadb.ts';
import { startPostgres } from '../../test/support/remotes/postgres.ts';
import { startFlow } from '../../test/support/remotes/running-flow.ts';
import { range } from '../../test/support/remotes/test-remote.ts';
import { median } from '../support/report.ts';

const rounds = 15;
const warmUpRounds = 5;
/** The field of a bad row. */
const faults = {
  clean: '"temp":21.5',
  'wrong type': '"temp":"warm"',
  'broken check': '"temp":-300',
  'unknown field': '"tmep":21.5',
};

/** About one row in twenty is bad, at uneven distances. */
function batchWith(fault: string): string[] {
  return range(0, 999).map(n => {
    const isBad = n % 20 === (Math.floor(n / 20) * 7) % 20;
    return `{"time":"${new Date(1.7e12 + n).toISOString()}","site":"site-${n}",${isBad ? fault : faults.clean}}`;
  });
}

for (const [name, start, timeType] of [
  ['PostgreSQL', startPostgres, 'timestamptz'],
  ['MariaDB', startMariadb, 'datetime(3)'],
] as const) {
  const db = await start();
  await db.sql(
    `create table readings (time ${timeType}, site text, temp float8 check (temp > -274))`,
  );
  const ways = [];
  for (const [fault, field] of Object.entries(faults)) {
    const flow = await startFlow(db, 'readings');
    await flow.until(({ state }) => state === 'flowing');
    ways.push({ fault, flow, batch: batchWith(field), queuedMs: [] as number[] });
  }
  for (let round = -warmUpRounds; round < rounds; round += 1) {
    for (const { flow, batch, queuedMs } of ways) {
      await flow.publish(batch);
      const publishedMs = systemClock.monotonicMs();
      while (flow.status().waitingMessages > 0) await sleep(systemClock, 1);
      if (round >= 0) queuedMs.push(systemClock.monotonicMs() - publishedMs);
    }
  }
  for (const { fault, flow, queuedMs } of ways) {
    const ratio = median(queuedMs) / median(ways[0].queuedMs);
    const dead = flow.status().deadLetters / (rounds + warmUpRounds);
    console.log(
      `${`${name}, ${fault}`.padEnd(28)}${median(queuedMs).toFixed(1).padStart(6)} ms  ${ratio.toFixed(1)} ×  ${dead} dead letters`,
    );
    await flow[Symbol.asyncDispose]();
  }
  await db.close();
}
