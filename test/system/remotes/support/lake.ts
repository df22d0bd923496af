/** SeaweedFS as an S3 server, and DuckDB to read the files. A kill hits the S3 gateway. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { freePort } from '@godwit/testkit/free-port';
import { condaPrograms } from '../../../support/install.ts';
import { accepts, ServerProcess } from '../../../support/remotes/server-process.ts';
import { lacks, password, type RemoteUnderTest } from '../../../support/remotes/test-remote.ts';
import { startOwned } from '../../../support/start-owned.ts';

export type S3 = Awaited<ReturnType<typeof startS3>>;

export const s3UnderTest: RemoteUnderTest = {
  name: 's3',
  keepsPositions: true,
  server: true,
  source: lacks.source,
  barredPlaces: lacks.expression,
  refused: lacks.anyFault,
  doubtful: lacks.anyFault,
  unanswered: lacks.ownAnswer,
  start: startS3,
};

export async function duckdb(sql: string): Promise<Record<string, unknown>[]> {
  const program = join(condaPrograms('duckdb-cli=1.5.1'), 'duckdb');
  const args = ['-json', '-c', `set autoinstall_known_extensions = false; ${sql}`];
  const { stdout } = await promisify(execFile)(program, args, { maxBuffer: 2 ** 28 });
  return JSON.parse(stdout || '[]');
}

const flags = (values: object): string[] =>
  Object.entries(values).map(([name, value]) => `-${name}=${value}`);

async function storeFlagsOf(dir: string, filerPort: number, filerGrpcPort: number) {
  return flags({
    ip: '127.0.0.1',
    dir,
    filer: true,
    'master.telemetry': false,
    'master.peers': 'none',
    'master.volumeSizeLimitMB': 64,
    'master.port': await freePort(),
    'master.port.grpc': await freePort(),
    'volume.port': await freePort(),
    'volume.port.grpc': await freePort(),
    'volume.max': 32,
    'volume.minFreeSpace': '10MiB',
    'filer.port': filerPort,
    'filer.port.grpc': filerGrpcPort,
    'filer.localSocket': 'filer.sock',
  });
}

export function startS3() {
  return startOwned(async fixture => {
    const weed = [join(condaPrograms('seaweedfs=4.18'), 'weed'), '-logtostderr'];
    const cwd = fixture.folder;
    const [port, filerPort] = [await freePort(), await freePort()];
    const filerGrpcPort = await freePort();
    const filer = `http://127.0.0.1:${filerPort}`;
    const storeFlags = await storeFlagsOf(cwd, filerPort, filerGrpcPort);
    const createBucket = async (): Promise<void> =>
      assert.ok((await fetch(`${filer}/buckets/lake/ready`, { method: 'PUT', body: 'yes' })).ok);
    await new ServerProcess(fixture, [...weed, 'server', ...storeFlags], createBucket, {
      cwd,
    }).start();
    const identity = {
      name: 'godwit',
      credentials: [{ accessKey: 'godwit', secretKey: password }],
      actions: ['Read', 'Write', 'List'],
    };
    writeFileSync(join(cwd, 's3.json'), JSON.stringify({ identities: [identity] }));
    const gatewayFlags = flags({
      'ip.bind': '127.0.0.1',
      port,
      'port.grpc': await freePort(),
      'port.iceberg': 0,
      filer: `127.0.0.1:${filerPort}.${filerGrpcPort}`,
      config: 's3.json',
      localSocket: 's3.sock',
    });
    const server = await new ServerProcess(
      fixture,
      [...weed, 's3', ...gatewayFlags],
      () => accepts(port),
      { cwd },
    ).start();
    const download = downloader(filer, cwd);
    const endpoint = `http://127.0.0.1:${port}`;
    return {
      url: `s3://lake/plant?format=parquet&seconds=1&endpoint=${endpoint}`,
      username: 'godwit',
      password,
      endpoint,
      server,
      download,
      target: async (place: string) => ({
        place,
        async stored(): Promise<string[]> {
          const folder = await download(`plant/${place}`);
          if (readdirSync(folder).length === 0) return [];
          return (await duckdb(`select payload from '${folder}/*.parquet'`)).map(row =>
            String(row.payload),
          );
        },
      }),
    };
  });
}

function downloader(filer: string, cwd: string) {
  /** Copies the Parquet files of a folder of the bucket to the disk, and returns their folder. */
  const download = async (path: string): Promise<string> => {
    const [remote, local] = [`${filer}/buckets/lake/${path}`, join(cwd, 'copies', path)];
    const listing = await fetch(`${remote}/?limit=100000`, {
      headers: { accept: 'application/json' },
    });
    const { Entries } = (listing.ok ? await listing.json() : {}) as {
      Entries?: { FullPath: string }[];
    };
    mkdirSync(local, { recursive: true });
    for (const name of (Entries ?? []).map(entry => basename(entry.FullPath))) {
      if (!name.endsWith('.parquet') || existsSync(join(local, name))) continue;
      writeFileSync(join(local, name), await (await fetch(`${remote}/${name}`)).bytes());
    }
    return local;
  };
  return download;
}
