/** Real, durable database servers, with the faults and the maintenance that a broker's data meets there. */
import { dirname } from 'node:path';
import { startMariadb } from '../remotes/mariadb.ts';
import { type Postgres, startPostgres } from '../remotes/postgres.ts';
import { startRedis } from '../remotes/redis.ts';
import type { ServerProcess } from '../remotes/server-process.ts';
import { password } from '../remotes/test-remote.ts';

export interface TestDatabase extends AsyncDisposable {
  /** With the password, and without options. */
  readonly url: string;
  /** Like `url`, for a connection that the authority in `caFile` secures. */
  readonly tlsUrl: string;
  /** Like `url`, through a Unix socket. It has an option. */
  readonly socketUrl: string;
  readonly caFile: string;
  readonly server: ServerProcess;
  /** The settings that lose confirmed writes, each with a switch for its unsafe value. */
  readonly risks: Readonly<Record<string, (isUnsafe: boolean) => Promise<unknown>>>;
  setReadOnly(isReadOnly: boolean): Promise<unknown>;
  /** SQL: adds a user who may only read. @returns the URL for that user */
  addGuest?(): Promise<string>;
  /** Removes the table, or all keys. */
  drop(): Promise<unknown>;
  /** Replaces the records of the installation `to` with those of `from`, at one instant. */
  copy(from: string, to: string): Promise<unknown>;
  /** The bytes of an installation's records. */
  bytesOf(name: string): Promise<number>;
}

const copyKeys = `for _, key in ipairs(redis.call('KEYS', ARGV[2] .. '*')) do redis.call('DEL', key) end
  for _, key in ipairs(redis.call('KEYS', ARGV[1] .. '*')) do
    redis.call('COPY', key, ARGV[2] .. key:sub(#ARGV[1] + 1)) end`;
const sumKeys = `local sum = 0 for _, key in ipairs(redis.call('KEYS', ARGV[1])) do
  sum = sum + redis.call('MEMORY', 'USAGE', key, 'SAMPLES', 0) end return sum`;

export async function redisDatabase(): Promise<
  TestDatabase & { cli(...args: string[]): Promise<unknown> }
> {
  const redis = await startRedis({ appendfsync: 'always' });
  const { cli, server } = redis;
  const risk = (name: string, safe: string, unsafe: string) => ({
    [name]: (isUnsafe: boolean) => cli('CONFIG', 'SET', name, isUnsafe ? unsafe : safe),
  });
  return {
    url: redis.url.replace('//', `//:${password}@`),
    tlsUrl: redis.tlsUrl.replace('//', `//:${password}@`),
    socketUrl: `unix://:${password}@${redis.socket}?db=0`,
    caFile: redis.certificate.certFile,
    server,
    cli,
    risks: {
      ...risk('appendonly', 'yes', 'no'),
      ...risk('appendfsync', 'always', 'everysec'),
      ...risk('no-appendfsync-on-rewrite', 'no', 'yes'),
      ...risk('maxmemory-policy', 'volatile-lru', 'allkeys-lru'),
    },
    setReadOnly: isReadOnly => cli('CONFIG', 'SET', 'min-replicas-to-write', `${+isReadOnly}`),
    drop: () => cli('FLUSHALL'),
    copy: (from, to) => cli('EVAL', copyKeys, '0', `godwit:{${from}}:`, `godwit:{${to}}:`),
    bytesOf: name => cli('EVAL', sumKeys, '0', `godwit:{${name}}:*`),
    [Symbol.asyncDispose]: () => redis[Symbol.asyncDispose](),
  };
}

/** @param parent holds the server's folder */
export async function postgresDatabase(
  parent?: string,
): Promise<TestDatabase & Pick<Postgres, 'sql'>> {
  const postgres = await startPostgres('on', '127.0.0.1', true, parent);
  const { sql } = postgres;
  const set = async (name: string, value: string): Promise<void> => {
    await sql(`alter system set ${name} = ${value}`);
    await sql('select pg_reload_conf()');
    while ((await sql(`show ${name}`))[0] !== value);
  };
  return {
    ...sqlDatabase(postgres, 'lock table godwit_records;'),
    sql,
    socketUrl: `postgres://godwit@/plant?host=${dirname(postgres.certificate.certFile)}&port=${postgres.port}`,
    async addGuest() {
      await sql(`create user guest password '${password}' in role pg_read_all_data`);
      return postgres.url.replace('//', `//guest:${password}@`);
    },
    risks: {
      fsync: isUnsafe => set('fsync', isUnsafe ? 'off' : 'on'),
      synchronous_commit: isUnsafe => set('synchronous_commit', isUnsafe ? 'off' : 'on'),
      godwit_records: isUnsafe =>
        sql(`alter table godwit_records set ${isUnsafe ? 'un' : ''}logged`),
    },
    setReadOnly: isReadOnly => set('default_transaction_read_only', isReadOnly ? 'on' : 'off'),
  };
}

/**
 * @param isMysql starts MySQL instead of MariaDB
 * @param parent holds the server's folder
 */
export async function mariaDatabase(isMysql = false, parent?: string): Promise<TestDatabase> {
  const more = ['--innodb-flush-log-at-trx-commit=1', '--log-bin=binlog', '--sync-binlog=1'];
  const maria = await startMariadb({ isMysql, more, parent });
  const { sql } = maria;
  return {
    ...sqlDatabase(maria, ''),
    socketUrl: `mysql://godwit:${password}@localhost/plant?socket=${dirname(maria.certificate.certFile)}/socket`,
    async addGuest() {
      await sql(`create user guest identified by '${password}'; grant select on plant.* to guest`);
      return maria.url.replace('//', `//guest:${password}@`);
    },
    risks: {
      innodb_flush_log_at_trx_commit: isUnsafe =>
        sql(`set global innodb_flush_log_at_trx_commit = ${isUnsafe ? 2 : 1}`),
      sync_binlog: isUnsafe => sql(`set global sync_binlog = ${isUnsafe ? 0 : 1}`),
    },
    setReadOnly: isReadOnly => sql(`set global read_only = ${+isReadOnly}`),
  };
}

/** @param lock keeps other writers out until the transaction ends, unless the statements do that */
function sqlDatabase(
  started: Awaited<ReturnType<typeof startPostgres | typeof startMariadb>>,
  lock: string,
): Omit<TestDatabase, 'risks' | 'setReadOnly' | 'socketUrl'> {
  const { sql, server, certificate } = started;
  const url = started.url.replace('//', `//godwit:${password}@`);
  return {
    url,
    tlsUrl: url,
    caFile: certificate.certFile,
    server,
    drop: () => sql('drop table godwit_records'),
    copy: (from, to) =>
      sql(`begin; ${lock}
        select 1 from godwit_records where name in ('${from}', '${to}') and log = '~head' for update;
        delete from godwit_records where name = '${to}';
        insert into godwit_records select '${to}', log, number, bytes from godwit_records where name = '${from}';
        commit`),
    bytesOf: async name =>
      Number(
        (await sql(`select sum(length(bytes)) from godwit_records where name = '${name}'`))[0],
      ),
    [Symbol.asyncDispose]: () => started[Symbol.asyncDispose](),
  };
}
