/** A managed database: one address, behind which a lagging replica can take the primary's place. */
import { execFile } from 'node:child_process';
import { chownSync, globSync, statSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '@godwit/testkit';
import type { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { listenLocally } from '../listen-locally.ts';
import { startPostgres } from '../remotes/postgres.ts';
import { startRedis } from '../remotes/redis.ts';
import { ServerProcess } from '../remotes/server-process.ts';
import { SlowLine } from '../remotes/slow-line.ts';
import { password } from '../remotes/test-remote.ts';
import { startOwned } from '../start-owned.ts';

interface Member extends AsyncDisposable {
  readonly port: number;
  readonly server: ServerProcess;
  close(): Promise<void>;
}

interface Kind {
  url(port: number): string;
  startPrimary(): Promise<Member>;
  /** Resolves when the new replica follows the server at `port`. */
  startReplica(port: number): Promise<Member & { promote(): Promise<unknown> }>;
}

const redisSettings = { appendonly: 'no', 'repl-diskless-sync-delay': 0, masterauth: password };

export const managedRedis: Kind = {
  url: port => `redis://:${password}@127.0.0.1:${port}?acceptDataLoss=true`,
  startPrimary: () => startRedis(redisSettings),
  async startReplica(port) {
    const redis = await startRedis(redisSettings);
    await redis.cli('REPLICAOF', '127.0.0.1', `${port}`);
    await until(async () => (await redis.cli('ROLE'))[3] === 'connected');
    return { ...redis, promote: () => redis.cli('REPLICAOF', 'NO', 'ONE') };
  },
};

export const managedPostgres: Kind = {
  url: port => `postgres://godwit:${password}@127.0.0.1:${port}/plant`,
  startPrimary: () => startPostgres('off', '127.0.0.1', true),
  startReplica: from =>
    startOwned(async fixture => {
      const [folder, port] = [fixture.folder, await freePort()];
      const programs = dirname(globSync('/usr/lib/postgresql/*/bin/initdb').sort().at(-1)!);
      // PostgreSQL does not run as root.
      const uid = process.getuid!() || statSync('/var/lib/postgresql').uid;
      const asUser = process.getuid!() === 0 ? ['setpriv', `--reuid=${uid}`] : [];
      chownSync(folder, uid, -1);
      const run = (name: string, ...args: string[]) =>
        promisify(execFile)(join(programs, name), args, { uid, cwd: folder });
      const sql = async (text: string): Promise<string> =>
        (await run('psql', '-XAtc', text, managedPostgres.url(port))).stdout.trim();
      const source = managedPostgres.url(from);
      await run('pg_basebackup', '-RND', 'data', '-c', 'fast', '-d', source);
      const settings = [`--port=${port}`, '--listen_addresses=127.0.0.1', '-k', folder];
      const server = await new ServerProcess(
        fixture,
        [
          ...asUser,
          join(programs, 'postgres'),
          '-D',
          'data',
          ...settings,
          '--dynamic_shared_memory_type=mmap',
        ],
        () => sql('select'),
        { cwd: folder },
      ).start();
      fixture.defer(() => {
        server.signal('SIGCONT');
        return server.kill('SIGQUIT');
      });
      const state = 'select flushed_lsn >= latest_end_lsn from pg_stat_wal_receiver';
      await until(async () => (await sql(state)) === 't');
      return { port, server, promote: () => sql('select pg_promote()') };
    }),
};

export async function startManaged(fixture: Fixture, kind: Kind) {
  let primary: Member = fixture.own(await kind.startPrimary());
  const address = createServer({ noDelay: true }, near => {
    const far = connect({ host: '127.0.0.1', port: primary.port, noDelay: true });
    near.on('error', () => far.destroy()).pipe(far);
    far.on('error', () => near.destroy()).pipe(near);
  });
  return {
    url: kind.url(await listenLocally(fixture, address)),
    /** Starts a replica. @returns the steps of a failover to it */
    async addReplica() {
      const old = primary;
      const line = await SlowLine.open(fixture, old.port, { bytesPerSecond: 1e9 });
      const replica = fixture.own(await kind.startReplica(line.port));
      return {
        /** Ends the replication, so that the replica lacks all later commits. */
        cutOff(): void {
          line.isDown = true;
          line.cut();
        },
        /** A frozen primary keeps its connections open, and answers nothing. */
        fail: (isSilent: boolean) => (isSilent ? old.server.signal('SIGSTOP') : old.close()),
        async promote(): Promise<void> {
          await replica.promote();
          primary = replica;
        },
        removeOld: () => old.close(),
      };
    },
  };
}
