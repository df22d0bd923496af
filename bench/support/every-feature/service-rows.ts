/** Flows to services and logins at services, beside a plain Node program. The service's own time does not count. */
import { hash } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import { PacketType } from '@godwit/protocol';
import type { Fixture } from '@godwit/testkit/fixture';
import { startDirectory } from '../../../test/support/remotes/directory.ts';
import { startMariadb } from '../../../test/support/remotes/mariadb.ts';
import { startPostgres } from '../../../test/support/remotes/postgres.ts';
import { startRedis } from '../../../test/support/remotes/redis.ts';
import { password } from '../../../test/support/remotes/test-remote.ts';
import { startKafka } from '../../../test/system/remotes/support/kafka.ts';
import { read, serveApi } from './api.ts';
import { loginsAt } from './broker-rows.ts';
import { chunksOf, Pump } from './pump.ts';
import { mosquitto, program, type Row, serve } from './row.ts';

const count = 20_000;
const table = 'create table readings (id int, temp float8, hum int, ok boolean, ts bigint)';
const login = { username: 'ada', password: 'engine' };

function withLogin(url: string, username = ''): string {
  return url.replace('://', `://${username}:${password}@`);
}

/**
 * The row of a flow that writes readings to `place` at a service.
 * @param startService starts the service, and returns its URL with the login
 */
function flowRow(
  name: string,
  place: string,
  startService: (fixture: Fixture) => Promise<string>,
): Row {
  return {
    name: `a flow to ${name}`,
    peer: 'Mosquitto, MQTT.js and its library',
    async start(fixture, command) {
      const url = await startService(fixture);
      const own = await serveApi(fixture, command, [
        'storage.dataDir = "data"',
        `remotes.r.url = "${url.replace(`:${password}@`, '@').replace('//@', '//')}"`,
        ...(url.includes('@')
          ? [`remotes.r.passwordFile = "${fixture.write('p', password)}"`]
          : []),
        `flows = [{ name = "f", from = "site/#", to = "r:${place}" }]`,
      ]);
      const peer = await mosquitto(fixture, []);
      const forwarder = await program(fixture, 'forwarder', peer.port, count, url);
      const chunks = chunksOf(count, 500, () => ({ qos: 1 }));
      const [toOwn, toPeer] = [
        await Pump.open(fixture, own.port),
        await Pump.open(fixture, peer.port),
      ];
      const send = (to: Pump): Promise<number> =>
        to.send(chunks, sent => to.more(sent, PacketType.puback));
      const done = await (await Pump.open(fixture, peer.port)).subscribe('done');
      let goal = 0;
      const ownRound = async (): Promise<number> => {
        goal += await send(toOwn);
        await untilDone(own.adminPort, goal);
        return count;
      };
      const peerRound = (): Promise<number> =>
        Promise.all([done.more(1), send(toPeer)]).then(() => count);
      return [
        { pids: [own.pid], pinged: { port: own.port }, round: ownRound },
        { pids: [peer.pid, forwarder.pid], round: peerRound },
      ];
    },
  };
}

async function untilDone(adminPort: number, goal: number): Promise<void> {
  let flow: { readonly counts: { readonly done: number } } | undefined;
  for (let triesLeft = 50; flow?.counts.done !== goal; triesLeft -= 1) {
    if (triesLeft === 0) throw new Error(`the flow is not done: ${JSON.stringify(flow)}`);
    await setTimeout(200);
    flow = await read(adminPort, '/flows/f');
  }
}

/**
 * The row of logins that a service checks.
 * @param startService starts the service, and returns its URL with the login, and then the lines of `godwit.toml`
 */
function loginRow(
  name: string,
  startService: (fixture: Fixture) => Promise<[url: string, ...settings: string[]]>,
): Row {
  return {
    name: `a login at ${name}`,
    peer: 'Aedes and its library',
    async start(fixture, command) {
      const [url, ...settings] = await startService(fixture);
      return [
        loginsAt(await serve(fixture, command, settings), login),
        loginsAt(await program(fixture, 'aedesWithLogins', url), login),
      ];
    },
  };
}

export const serviceRows: readonly Row[] = [
  flowRow('Redis', 'stream/readings', async fixture =>
    withLogin(fixture.own(await startRedis()).url),
  ),
  flowRow('PostgreSQL', 'readings', async fixture => {
    const { url, username, sql } = fixture.own(await startPostgres('off'));
    await sql(table);
    return withLogin(url, username);
  }),
  flowRow('MariaDB', 'readings', async fixture => {
    const { url, username, sql } = fixture.own(await startMariadb({ hasTls: false }));
    await sql(table);
    return withLogin(url, username);
  }),
  flowRow('Kafka', 'readings', async fixture => {
    const { plainAddress, target } = fixture.own(await startKafka());
    await target('readings');
    return `kafka://${plainAddress}`;
  }),
  loginRow('PostgreSQL', async fixture => {
    const { url, username, sql } = fixture.own(await startPostgres('off'));
    const digest = hash('sha256', login.password);
    await sql(`create table users as select 'ada' as username, '${digest}' as password_hash`);
    const query = `select username, password_hash from users where username = \${username}`;
    return [
      withLogin(url, username),
      `remotes.r = { url = "${url}", username = "${username}", passwordFile = "${fixture.write('p', password)}" }`,
      `authenticators = [{ type = "sql", remote = "r", query = "${query}", algorithm = "sha256" }]`,
    ];
  }),
  loginRow('LDAP', async fixture => {
    const { plain } = await startDirectory(fixture);
    const userDn = 'uid=%u,ou=people,dc=example';
    return [plain, `authenticators = [{ type = "ldap", url = "${plain}", userDn = "${userDn}" }]`];
  }),
];
