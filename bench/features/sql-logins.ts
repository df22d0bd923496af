/**
 * How long a fleet takes to sign in from PostgreSQL and MariaDB. All devices dial at once, each from
 * its own address. They wait 15 s for CONNACK, and retry after 1 s. The hashes are salted SHA-256.
 * Run: npm run bench -- sql-logins [DEVICES=10000]
 */
import { connect, type Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';
import { processUsage } from '@godwit/bench';
import { encodePacket, PacketType } from '@godwit/protocol';
import { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { startMariadb } from '../../test/support/remotes/mariadb.ts';
import { startPostgres } from '../../test/support/remotes/postgres.ts';
import { launcher, running } from '../support/broker-process.ts';
import { shortNumber, table } from '../support/report.ts';

const count = Number(process.argv[2] ?? 10_000);
const databases = [
  [
    'PostgreSQL',
    startPostgres,
    `encode(sha256('secretsalt'), 'hex') from generate_series(1, ${count}) seq`,
  ],
  ['MariaDB', startMariadb, `sha2('secretsalt', 256) from seq_1_to_${count}`],
] as const;

/** @returns null unless the broker has accepted the device in time */
function attempt(at: number, port: number): Promise<Socket | null> {
  const socket = connect({ host: '127.0.0.1', port, localAddress: `127.1.${at >> 8}.${at & 255}` });
  const login = { clientId: `m${at}`, username: `m${at}`, password: Buffer.from('secret') };
  const flags = { protocolVersion: 4, cleanStart: true, keepAlive: 600 } as const;
  socket
    .setTimeout(15_000, () => socket.destroy())
    .write(encodePacket({ type: PacketType.connect, ...flags, ...login }, 4)!);
  return new Promise(resolve => {
    socket.on('error', () => {}).on('close', () => resolve(null));
    socket.once('data', (connack: Buffer) =>
      connack[3] === 0 ? resolve(socket.setTimeout(0)) : socket.destroy(),
    );
  });
}

/** @returns the seconds until all are in, the broker's processor seconds, and the failed attempts */
async function signIn(file: string, port: number): Promise<number[]> {
  const broker = await running(process.execPath, [launcher, 'serve', '-c', file], port);
  const [startMs, startUs] = [performance.now(), processUsage(broker.pid).cpuUs];
  let failures = 0;
  const device = async (at: number): Promise<Socket> => {
    for (; ; failures += 1) {
      const socket = await attempt(at, port);
      if (socket !== null) return socket;
      await setTimeout(1000);
    }
  };
  const sockets = await Promise.all(Array.from({ length: count }, (_, at) => device(at + 1)));
  const result = [
    (performance.now() - startMs) / 1000,
    (processUsage(broker.pid).cpuUs - startUs) / 1e6,
    failures,
  ];
  await broker.stop();
  for (const socket of sockets) socket.destroy();
  return result;
}

const rows: string[][] = [];
for (const [name, start, hashes] of databases) {
  await using site = new Fixture();
  const { url, password, sql } = site.own(await start());
  await sql(`create table users (username varchar(20) primary key, password_hash text);
    insert into users select concat('m', seq), ${hashes}`);
  for (const homes of [1, 2]) {
    const port = await freePort();
    const from = `from users where username = \${username}`;
    const config = `storage.dataDir = "@/data-${homes}"\nthreads.homes = ${homes}\nlog.level = "silent"
      remotes.app = { url = "${url}", username = "godwit", password = "${password}" }
      [[listeners]]\nport = ${port}
      [[authenticators]]\ntype = "sql"\nremote = "app"\nalgorithm = "sha256-suffix"
      query = "select username, password_hash, 'salt' as salt ${from}"
      rulesQuery = "select username, 'allow' as permission, 'all' as action, '%u/#' as topic ${from}"`;
    rows.push([
      name,
      `${homes}`,
      ...(await signIn(site.write('godwit.toml', config), port)).map(shortNumber),
    ]);
  }
}
table(['Database', 'Homes', 'All in, s', 'CPU time, s', 'Failed attempts'], rows, true);
