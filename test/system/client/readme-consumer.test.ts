/**
 * The consumer of the client's README, with only its port changed, under steady traffic. It meets
 * several broker restarts, an outage of PostgreSQL and an overlapping update. A trigger in the
 * database counts how often each job ran.
 */

import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { connect } from '@godwit/client/node';
import { systemClock } from '@godwit/runtime';
import { eventually } from '@godwit/testkit';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { launcher, repeats } from '@godwit/testkit/internal';
import { mosquittoMissing } from '@godwit/testkit/mosquitto';
import { Program } from '@godwit/testkit/program';
import { examplesOf } from '../../../tools/docs/examples.ts';
import { skipWhereMissing } from '../../support/installed.ts';
import { type Postgres, postgresMissing, startPostgres } from '../../support/remotes/postgres.ts';
import { accepts, ServerProcess } from '../../support/remotes/server-process.ts';
import { root } from '../install/shell.ts';

const restarts = repeats(5, 20);
/** The `concurrency` of the README's jobs. */
const concurrency = 8;
const readme = readFileSync(join(root, 'packages/client/README.md'), 'utf8');
const { code } = examplesOf('', readme).find(example => example.isRunElsewhere)!;

const schema = `create table jobs (id bigint primary key, body jsonb);
  create table runs (id bigint);
  create table held (first bigint);
  create function note() returns trigger language plpgsql
    as 'begin
      while exists (select from held where first <= new.id) loop perform pg_sleep(0.05); end loop;
      insert into runs values (new.id);
      return new;
    end';
  create trigger note before insert on jobs for each row execute function note()`;

const commands: Readonly<Record<string, (fixture: Fixture, port: number) => string[]>> = {
  Godwit: (fixture, port) => [
    process.execPath,
    launcher,
    'serve',
    '--port',
    `${port}`,
    '--data-dir',
    fixture.path('data'),
  ],
  Mosquitto(fixture, port) {
    const lines = [
      `listener ${port} 127.0.0.1`,
      `user ${userInfo().username}`,
      'allow_anonymous true',
      'set_tcp_nodelay true',
      'max_queued_messages 0',
      'persistence true',
      'persistence_location @/',
    ];
    fixture.write('mosquitto.conf', `${lines.join('\n')}\n`);
    return ['mosquitto', '-c', fixture.path('mosquitto.conf')];
  },
};

function startConsumer(version: string, port: number, database: Postgres): Program {
  const env = {
    PGHOST: '127.0.0.1',
    PGPORT: `${database.port}`,
    PGUSER: database.username,
    PGPASSWORD: database.password,
    PGDATABASE: 'plant',
    PGAPPNAME: version,
  };
  const flags = ['--conditions=godwit-source', '--input-type=module-typescript', '--eval'];
  return new Program(process.execPath, [...flags, code.replace('1883', `${port}`)], {
    env,
    cwd: root,
  });
}

/** Waits for the consumer's first pong, and then publishes a job and a ping every 10 ms. */
async function startTraffic(fixture: Fixture, port: number) {
  const client = fixture.own(
    await connect(`mqtt://127.0.0.1:${port}`, {
      clientId: 'traffic',
      session: { cleanStart: false, expiryMs: 3_600_000 },
      reconnect: { maxMs: 100 },
    }),
  );
  const sent: Promise<unknown>[] = [];
  let newestPong = -1;
  void (await client.subscribe('pong')).each(
    pong => (newestPong = Math.max(newestPong, pong.json())),
  );
  await eventually(async () => {
    await client.publish('ping', '0');
    equal(newestPong, 0);
  });
  const send = (): void => {
    const id = sent.length;
    // With QoS 2, the publisher repeats no job.
    const job = client.publish('jobs/a', JSON.stringify({ id }), { qos: 2 });
    sent.push(Promise.allSettled([job, client.publish('ping', `${id}`, { qos: 1 })]));
    timer = systemClock.after(10, send);
  };
  let timer = systemClock.after(10, send);
  fixture.defer(() => timer.cancel());
  for (const bad of ['no JSON', '{}', '['.repeat(50_000)])
    await client.publish('jobs/bad', bad, { qos: 1 });
  return {
    sent,
    stop: () => timer.cancel(),
    /** Waits until the consumer has answered a ping that is sent from now on. */
    async answeredBy(consumer: Program): Promise<void> {
      const next = sent.length;
      await eventually(() => ok(newestPong >= next || !consumer.isRunning));
      ok(consumer.isRunning, consumer.output);
    },
  };
}

const skip = skipWhereMissing(mosquittoMissing || postgresMissing);

suite("the README's consumer loses no job", { skip, concurrency: 2 }, () => {
  for (const [name, command] of Object.entries(commands)) {
    test(`on ${name}`, async t => {
      const fixture = new Fixture(t);
      const port = await freePort();
      const database = fixture.own(await startPostgres());
      await database.sql(schema);
      const count = async (what: string): Promise<number> =>
        Number(await database.sql(`select ${what}`));
      const reruns = (): Promise<number> => count('count(*) - count(distinct id) from runs');
      const broker = await new ServerProcess(fixture, command(fixture, port), () =>
        accepts(port),
      ).start();
      const old = fixture.own(startConsumer('old', port, database));
      const traffic = await startTraffic(fixture, port);
      const allSaved = async (): Promise<void> => {
        const { length } = traffic.sent;
        await eventually(async () =>
          equal(await count(`count(*) from jobs where id < ${length}`), length),
        );
      };

      for (let done = 0; done < restarts; done += 1) {
        await broker.kill('SIGTERM');
        await broker.start();
        await traffic.answeredBy(old);
      }
      await allSaved();
      const afterRestarts = await reruns();

      await database.server.kill('SIGINT');
      await old.says(/runs again until it succeeds/);
      await database.server.start();
      await allSaved();
      const afterOutage = await reruns();

      // The database holds jobs up, so that they pile up in the old version.
      const firstHeld = traffic.sent.length + 50;
      const heldIn = (version: string): Promise<number> =>
        count(
          `count(*) from pg_stat_activity where application_name = '${version}' and wait_event = 'PgSleep'`,
        );
      await database.sql(`insert into held values (${firstHeld})`);
      await eventually(async () => equal(await heldIn('old'), concurrency));
      await eventually(() => ok(traffic.sent.length > firstHeld + 300));
      const next = fixture.own(startConsumer('new', port, database));
      await eventually(async () => ok(await heldIn('new')));
      await database.sql('delete from held');
      // Mosquitto 2.0.11 closes without a reason, so the old version reconnects until it is stopped.
      if (name === 'Godwit') await old.says(/session taken over/);
      await old.stop('SIGTERM');
      await traffic.answeredBy(next);
      traffic.stop();
      await allSaved();
      await next.stop('SIGTERM');

      const inUpdate = (await reruns()) - afterOutage;
      const lost = traffic.sent.length - (await count('count(*) from jobs'));
      t.diagnostic(
        `${traffic.sent.length} jobs, ${lost} lost; repeated: ${afterRestarts} in restarts, ${afterOutage - afterRestarts} in the outage, ${inUpdate} in the update`,
      );
      deepEqual([lost, (await next.outcome).code], [0, 0]);
      ok(afterOutage - afterRestarts <= concurrency);
      // A finished job's acknowledgement may have waited for that of a running job.
      if (name === 'Godwit') ok(inUpdate <= 2 * concurrency);
      match(old.output, /refused a job on jobs\/bad/);
      equal(old.output.match(/runs again until/g)?.length, 1);
    });
  }
});
