/** The commands and the admin API, beside Mosquitto's commands or a plain Node program. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { PacketType } from '@godwit/protocol';
import type { Fixture } from '@godwit/testkit/fixture';
import { freePort } from '@godwit/testkit/free-port';
import { Visitor } from '../../../test/support/dashboard/browser.ts';
import { deviceName, writeFleet } from '../../../test/support/sleeping-fleet.ts';
import { call, serveApi } from './api.ts';
import { relay } from './broker-rows.ts';
import { chunksOf, Pump, readingOf, topicOf } from './pump.ts';
import { mosquitto, program, type Row, type Side, serve } from './row.ts';

const [lineCount, deviceCount] = [200_000, 50_000];

/** Runs a line of the shell in the fixture's folder. `$GODWIT` is the command. */
function shell({ folder }: Fixture, command: string, line: string): Promise<unknown> {
  const env = { ...process.env, GODWIT: `${process.execPath} ${command}` };
  return promisify(execFile)('sh', ['-c', line], { cwd: folder, env });
}

function shellSides(
  fixture: Fixture,
  command: string,
  count: number,
  lines: string[],
): [Side, Side] {
  const [own, peer] = lines.map(line => ({
    pids: [],
    round: () => shell(fixture, command, line).then(() => count),
  }));
  return [own, peer];
}

const pub: Row = {
  name: 'godwit pub -l',
  peer: 'mosquitto_pub',
  warmUpRounds: 0,
  async start(fixture, command) {
    const { port } = await mosquitto(fixture, []);
    fixture.write(
      'lines',
      Array.from({ length: lineCount }, (_, n) => `${readingOf(n)}\n`).join(''),
    );
    const args = `-h 127.0.0.1 -p ${port} -t a -q 0 -l < lines`;
    return shellSides(fixture, command, lineCount, [
      `$GODWIT pub ${args}`,
      `mosquitto_pub ${args}`,
    ]);
  },
};

const sub: Row = {
  name: 'godwit sub',
  peer: 'mosquitto_sub',
  warmUpRounds: 0,
  async start(fixture, command) {
    const { port } = await mosquitto(fixture, []);
    const from = await Pump.open(fixture, port);
    const chunks = chunksOf(lineCount, 1000, n => ({
      topic: `${topicOf(n)}/${n}`,
      retain: true,
      qos: 1,
    }));
    await from.send(chunks, count => from.more(count, PacketType.puback));
    const args = `-h 127.0.0.1 -p ${port} -t '#' -q 0 -v -C ${lineCount} > out`;
    return shellSides(fixture, command, lineCount, [
      `$GODWIT sub ${args}`,
      `mosquitto_sub ${args}`,
    ]);
  },
};

/** Parses the records of a fleet's file, and writes them again. */
const plainCopy = `node -e 'fs.writeFileSync("copy", fs.readFileSync("fleet", "utf8").trim().split("\\n").map(line => JSON.stringify(JSON.parse(line))).join("\\n"))'`;

async function importFleet(fixture: Fixture, command: string): Promise<void> {
  await writeFleet(fixture.path('fleet'), deviceCount);
  await shell(fixture, command, '$GODWIT store import data fleet');
}

function storeRow(name: string, line: string): Row {
  return {
    name: `godwit store ${name}, 50,000 devices`,
    peer: 'parsing and writing the file',
    warmUpRounds: 0,
    async start(fixture, command) {
      await importFleet(fixture, command);
      return shellSides(fixture, command, 1, [
        `rm -rf made && $GODWIT store ${name} ${line}`,
        plainCopy,
      ]);
    },
  };
}

const posts: Row = {
  name: 'POST /messages',
  peer: 'a bare server of Node',
  async start(fixture, command) {
    const { pid, port, adminPort } = await serveApi(fixture, command, []);
    const bare = await program(fixture, 'http');
    const post = (to: number): Promise<number> =>
      call(to, '/messages', 6000, n => ({ topic: topicOf(n), payload: readingOf(n) }));
    return [
      { pids: [pid], pinged: { port }, round: () => post(adminPort) },
      { pids: bare.pids, round: () => post(bare.port) },
    ];
  },
};

/** A question about a fleet that is away, beside the time to parse its presence records once. */
function fleetRow(
  name: string,
  ask: (fixture: Fixture, command: string, adminPort: number) => Promise<unknown>,
): Row {
  return {
    name: `${name}, 50,000 devices`,
    peer: 'parsing their presence records',
    warmUpRounds: 1,
    async start(fixture, command) {
      await importFleet(fixture, command);
      const { pid, port, adminPort } = await serveApi(fixture, command, [
        'storage.dataDir = "data"',
        'presence = {}',
      ]);
      const lines = readFileSync(fixture.path('fleet'), 'utf8').split('\n');
      const records = lines
        .filter(line => line.includes('$presence/'))
        .map(line => atob(JSON.parse(line).payload));
      return [
        {
          pids: [pid],
          pinged: { port },
          round: () => ask(fixture, command, adminPort).then(() => 1),
        },
        {
          pids: [process.pid],
          round: async () => records.map(one => JSON.parse(one)).length / deviceCount,
        },
      ];
    },
  };
}

const backup: Row = {
  name: 'godwit store backup under load, 50,000 devices',
  peer: 'cp under the same load',
  warmUpRounds: 1,
  async start(fixture, command) {
    await importFleet(fixture, command);
    const own = await serve(fixture, command, ['storage.dataDir = "data"']);
    const chunks = () => chunksOf(2000, 200, () => ({ qos: 1 }));
    const load = await relay(fixture, own, { chunks, filter: 'site/#', qos: 1, isLasting: true });
    const sideOf = (line: string): Side => ({
      ...load,
      async round() {
        const copying = shell(fixture, command, `rm -rf copy && ${line}`);
        // The load is the same for both sides, and lasts about as long as a backup.
        for (let left = 10; left > 0; left -= 1) await Promise.all([load.round(), setTimeout(100)]);
        await copying;
        return 1;
      },
    });
    // A segment may go while `cp` runs.
    return [sideOf('$GODWIT store backup data copy'), sideOf('cp -r data copy; sync -f copy')];
  },
};

const pages = ['/', '/problems', '/clients', '/subscriptions', '/topics', '/users'];

const dashboard: Row = {
  name: 'six pages of the dashboard, 50,000 devices',
  peer: 'the same pages without devices',
  warmUpRounds: 1,
  async start(fixture, command) {
    await importFleet(fixture, command);
    const browser = fixture.own(await Visitor.launch());
    const sideOf = async (folder: string): Promise<Side> => {
      const adminPort = await freePort();
      const settings = [
        `storage.dataDir = "${folder}"`,
        'presence = {}',
        `admin.port = ${adminPort}`,
      ];
      const { pid, port } = await serve(fixture, command, settings);
      const look = { width: 1360, height: 850, colorScheme: 'light' } as const;
      const round = async (): Promise<number> => {
        await using visitor = await Visitor.come(browser, `http://127.0.0.1:${adminPort}`, look);
        for (const path of pages) {
          await visitor.goTo(path);
          await visitor.page.getByRole('heading', { level: 1 }).waitFor();
          await setTimeout(500);
        }
        return pages.length;
      };
      return { pids: [pid], pinged: { port }, round };
    };
    return [await sideOf('data'), await sideOf('empty')];
  },
};

export const operatorRows: readonly Row[] = [
  pub,
  sub,
  storeRow('import', 'made fleet'),
  storeRow('export', 'data > made'),
  backup,
  posts,
  dashboard,
  fleetRow('GET /offline-clients', (_, __, port) => call(port, '/offline-clients', 1)),
  fleetRow('godwit ctl diagnose', (fixture, command, port) =>
    shell(
      fixture,
      command,
      `$GODWIT ctl --url http://127.0.0.1:${port} --token-file token diagnose ${deviceName(7)}`,
    ),
  ),
];
