/** A broker's data in PostgreSQL, against the real server. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { eventually } from '@godwit/testkit';
import { certificatesMissing } from '@godwit/transport/test-certificates';
import { databaseContract } from '../../support/databases/database-contract.ts';
import { postgresDatabase } from '../../support/databases/database-servers.ts';
import { DatabaseSite } from '../../support/databases/database-site.ts';
import { skipWhereMissing } from '../../support/installed.ts';
import { postgresMissing } from '../../support/remotes/postgres.ts';

const skip = skipWhereMissing(postgresMissing) || (await certificatesMissing());

describe('a broker on PostgreSQL', { skip }, () => databaseContract(postgresDatabase));

test('what only PostgreSQL does', { skip }, async t => {
  const postgres = await postgresDatabase();
  const site = new DatabaseSite(t, postgres);
  const { sql } = site.own(postgres);

  await t.test('the option schema places the table', async () => {
    const url = `${site.url}&schema=Plant-1`;
    const file = site.write('godwit.toml', `storage.url = "${url}"`);
    await assert.rejects(
      site.godwit('config', 'check', file).finish(),
      /create the schema Plant-1/,
    );
    await sql('create schema "Plant-1"');
    await site.godwit('config', 'check', file).finish();
    const broker = await site.start([`storage.url=${url}`]);
    await site.subscribe(broker);
    await site.queue(broker, 'kept');
    await broker.close();
    assert.deepEqual(await site.drain(await site.start([`storage.url=${url}`])), ['kept']);
    const schemas = await sql(
      `select schemaname from pg_tables where tablename = 'godwit_records'`,
    );
    assert.deepEqual(schemas, ['Plant-1']);
  });

  await t.test('a server that demands TLS gets a hint at sslmode', async () => {
    const [file] = await sql('show hba_file');
    writeFileSync(file, 'local all all trust\nhostssl all all samenet scram-sha-256\n');
    await sql('select pg_reload_conf()');
    await eventually(() => assert.rejects(site.start(), /no encryption.*add sslmode=require/));
    await site.start([`storage.url=${site.url}&sslmode=require`, `storage.ca=${postgres.caFile}`]);
  });
});
