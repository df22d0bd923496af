/** The features of a standalone broker that MQTT clients use, beside Mosquitto. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, readFileSync } from 'node:fs';
import { PacketType } from '@godwit/protocol';
import type { Fixture } from '@godwit/testkit/fixture';
import { passwordFile, user } from '../feature-settings.ts';
import { serveApi } from './api.ts';
import { type Chunk, chunksOf, type Login, Pump, type PumpOptions } from './pump.ts';
import { mosquitto, type Row, type Server, type Side, serve } from './row.ts';

interface Traffic extends PumpOptions {
  readonly chunks: () => Chunk[];
  readonly filter?: string;
  readonly qos?: 0 | 1;
  /** The lines of `godwit.toml`, of its listener, and of `mosquitto.conf`. */
  readonly settings?: (fixture: Fixture) => string[][];
}

/** One client publishes a window of messages whenever another has got the last one. */
export async function relay(
  fixture: Fixture,
  { pid, port }: Server,
  traffic: Omit<Traffic, 'settings'>,
): Promise<Side> {
  const chunks = traffic.chunks();
  const to = await (await Pump.open(fixture, port, traffic)).subscribe(
    traffic.filter ?? '#',
    traffic.qos,
  );
  const from = await Pump.open(fixture, port, traffic);
  const arrived = (count: number): Promise<unknown> =>
    Promise.all([to.more(count), traffic.qos && from.more(count, PacketType.puback)]);
  return { pids: [pid], round: () => from.send(chunks, arrived), pinged: { ...traffic, port } };
}

/** One client connects a thousand times. */
export function loginsAt({ pid, port }: Server, login: Login): Side {
  const round = async (): Promise<number> => {
    for (let left = 1000; left > 0; left -= 1) (await Pump.open(null, port, login)).close();
    return 1000;
  };
  return { pids: [pid], pinged: { port, ...login }, round };
}

function trafficRow(name: string, traffic: Traffic): Row {
  return {
    name,
    // Over WebSocket, Mosquitto 2.0 takes seconds for a burst of frames.
    peer: traffic.isWebSocket ? 'Mosquitto over TCP' : 'Mosquitto',
    async start(fixture, command) {
      const [own = [], listener = [], peer = []] = traffic.settings?.(fixture) ?? [];
      return [
        await relay(fixture, await serve(fixture, command, own, listener), traffic),
        await relay(fixture, await mosquitto(fixture, peer), { ...traffic, isWebSocket: false }),
      ];
    },
  };
}

const login = { username: user.name, password: user.password };
const small = (): Chunk[] => chunksOf(60_000, 200);
const acknowledged = (): Chunk[] => chunksOf(20_000, 200, () => ({ qos: 1 }));
const payload = Buffer.alloc(10_000, 'x');
const large = (): Chunk[] => chunksOf(6000, 20, () => ({ payload }));
/** Mosquitto allows ten aliases by default. */
const aliased = (): Chunk[] =>
  chunksOf(6000, 20, n => ({
    payload,
    properties: { topicAlias: 1 + (n % 10) },
    ...(n >= 10 && { topic: '' }),
  }));

function userSettings(fixture: Fixture, rules: string, users = passwordFile()): string[][] {
  const acl = fixture.write('acl', rules);
  return [
    [`authenticators = [{ type = "password", file = "${users}" }]`, `acl.mosquittoFile = "${acl}"`],
    [],
    [`password_file ${users}`, `acl_file ${acl}`],
  ];
}

const webSockets = { isWebSocket: true, writesSingly: true, settings: () => [[], ['type = "ws"']] };
const rewrites = Array.from({ length: 64 }, (_, at) => at).map(
  at => `{ from = "${at === 63 ? 'site' : `old-${at}`}/+/#", to = "new-${at}/{1}/{2}" }`,
);

const logins: Row = {
  name: 'a device logs in again',
  peer: 'Mosquitto',
  async start(fixture, command) {
    const file = fixture.path('users');
    execFileSync(process.execPath, [command, 'passwd', '-c', '-b', file, user.name, user.password]);
    const rules = 'pattern readwrite #\n';
    return [
      loginsAt(await serve(fixture, command, userSettings(fixture, rules, file)[0]), login),
      loginsAt(await mosquitto(fixture, userSettings(fixture, rules)[2]), login),
    ];
  },
};

const aclOf = (name: string): string =>
  `user ${name}\ntopic write site/${name}/#\ntopic read cmd/${name}\n`;
/** Every rule changes with the number of names, so that the audit log has much to do. */
const tomlOf = (name: string, _at: number, { length }: readonly string[]): string =>
  `[[rules]]\nclientId = "${name}"\nallow = ["publish", "subscribe"]\ntopics = ["site${length}/${name}/#"]\n`;

function reloadRow(isToml: boolean): Row {
  return {
    name: `reload of 20,000 users with ${isToml ? 'new rules in TOML' : "Mosquitto's rules"}`,
    peer: 'Mosquitto',
    warmUpRounds: 1,
    async start(fixture, command) {
      const users = passwordFile();
      const hash = readFileSync(users, 'utf8').slice(user.name.length);
      const names = Array.from({ length: 20_000 }, (_, at) => `dev-${at}`);
      appendFileSync(users, names.map(name => name + hash).join(''));
      const [own, , peer] = userSettings(fixture, names.map(aclOf).join(''), users);
      const toml = fixture.write('rules.toml', names.map(tomlOf).join(''));
      if (isToml) own[1] = `acl.file = "${toml}"`;
      const sideOf = ({ pid, port }: Server): Side => ({
        pids: [pid],
        pinged: { port, ...login },
        async round() {
          const username = `dev-${names.push('')}`;
          appendFileSync(users, username + hash);
          appendFileSync(fixture.path('acl'), aclOf(username));
          fixture.write('rules.toml', names.map(tomlOf).join(''));
          process.kill(pid, 'SIGHUP');
          // A refused login would count towards a lock-out, so the round ends when the broker is calm.
          return 1;
        },
      });
      return [
        sideOf(await serveApi(fixture, command, own)),
        sideOf(await mosquitto(fixture, peer)),
      ];
    },
  };
}

export const brokerRows: readonly Row[] = [
  trafficRow('20,000 topics, QoS 0', { chunks: small }),
  trafficRow('20,000 topics, QoS 1', { chunks: acknowledged, qos: 1 }),
  trafficRow('20,000 topics, QoS 1, stored', {
    ...{ chunks: acknowledged, qos: 1, isLasting: true },
    settings: () => [['storage.dataDir = "data"']],
  }),
  trafficRow('20,000 retained topics', {
    chunks: () => chunksOf(40_000, 200, () => ({ retain: true })),
  }),
  trafficRow('a shared subscription', { chunks: acknowledged, qos: 1, filter: '$share/g/#' }),
  trafficRow('64 rewrite rules', {
    chunks: small,
    settings: () => [[`topics.rewrite = [${rewrites}]`]],
  }),
  trafficRow('a mount point', {
    chunks: small,
    settings: () => [[], ['mountPoint = "t/"'], ['mount_point t/']],
  }),
  trafficRow('rules for writing and reading', {
    ...{ chunks: small, ...login },
    settings: fixture =>
      userSettings(
        fixture,
        `user ${user.name}\ntopic deny site/+/secret\ntopic readwrite site/#\n`,
      ),
  }),
  trafficRow('10 kB', { chunks: large }),
  trafficRow('10 kB with topic aliases', { chunks: aliased }),
  trafficRow('WebSocket', { chunks: small, ...webSockets }),
  trafficRow('10 kB over WebSocket', { chunks: large, ...webSockets }),
  logins,
  reloadRow(false),
  reloadRow(true),
];
