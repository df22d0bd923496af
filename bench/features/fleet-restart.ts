/**
 * How long a fleet takes to come back after a restart, beside Mosquitto. Godwit runs on the files of
 * `godwit setup --tls own`, and both brokers have the same certificate and generated passwords. All
 * devices dial at once, each from its own address. They wait 15 s for CONNACK, and retry after 1 s.
 * Run: npm run bench -- fleet-restart [DEVICES=10000] [ROUNDS=2]
 */
import { connect as connectTcp } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { connect, createSecureContext, type TLSSocket } from 'node:tls';
import { processUsage } from '@godwit/bench';
import { encodePacket, PacketType } from '@godwit/protocol';
import { launcher, type RunningBroker } from '../support/broker-process.ts';
import { InstalledFleet } from '../support/fleet/installed-fleet.ts';
import { loadCore, pinThisProcess } from '../support/pinning.ts';
import { median, shortNumber, table } from '../support/report.ts';

const [count = 10_000, rounds = 2] = process.argv.slice(2).map(Number);
const [patienceMs, retryMs] = [15_000, 1000];
await using site = new InstalledFleet(launcher);
const logins = await site.enrol(Array.from({ length: count }, (_, at) => `meter-${at}`));
const packets = logins.map(
  login =>
    encodePacket(
      { type: PacketType.connect, protocolVersion: 4, cleanStart: true, keepAlive: 600, ...login },
      4,
    )!,
);
const secureContext = createSecureContext({ ecdhCurve: 'X25519', maxVersion: 'TLSv1.2' });
pinThisProcess(loadCore);

/** @returns null unless the broker has accepted the device in time */
function attempt(at: number, { port }: RunningBroker): Promise<TLSSocket | null> {
  const localAddress = `127.1.${Math.floor(at / 250)}.${1 + (at % 250)}`;
  const tcp = connectTcp({ host: '127.0.0.1', port, localAddress, noDelay: true });
  const socket = connect({ socket: tcp, secureContext, rejectUnauthorized: false });
  socket.setTimeout(patienceMs, () => socket.destroy()).write(packets[at]);
  return new Promise(resolve => {
    socket.on('error', () => {}).on('close', () => resolve(null));
    socket.once('data', (connack: Buffer) =>
      connack[3] === 0 ? resolve(socket.setTimeout(0)) : socket.destroy(),
    );
  });
}

/** @returns the seconds from the broker's start, its processor seconds, and the failed attempts */
async function comeBack(start: () => Promise<RunningBroker>): Promise<number[]> {
  const startMs = performance.now();
  const broker = await start();
  let [back, failures] = [0, 0];
  const progress = setInterval(() => {
    const seconds = (processUsage(broker.pid).cpuUs / 1e6).toFixed(1);
    console.error(`${back} back, ${failures} failed attempts, ${seconds} s of CPU time`);
  }, 10_000);
  const device = async (at: number): Promise<TLSSocket> => {
    for (;;) {
      const socket = await attempt(at, broker);
      back += Number(socket !== null);
      if (socket !== null) return socket;
      failures += 1;
      await setTimeout(retryMs);
    }
  };
  const devices: Promise<TLSSocket>[] = [];
  for (let at = 0; at < count; at += 1) {
    devices.push(device(at));
    if (at % 500 === 499) await setImmediate();
  }
  const sockets = await Promise.all(devices);
  clearInterval(progress);
  const result = [
    (performance.now() - startMs) / 1000,
    processUsage(broker.pid).cpuUs / 1e6,
    failures,
  ];
  await broker.stop();
  for (const socket of sockets) socket.destroy();
  return result;
}

const results: [number[][], number[][]] = [[], []];
for (let round = 0; round < rounds; round += 1) {
  results[0].push(await comeBack(() => site.startGodwit()));
  results[1].push(await comeBack(() => site.startMosquitto(['user root', 'set_tcp_nodelay true'])));
}
const [ours, theirs] = results.map(all => all[0].map((_, at) => median(all.map(one => one[at]))));
table(
  [`${shortNumber(count)} devices`, 'All back, s', 'CPU time, s', 'Failed attempts'],
  [
    ['Godwit', ...ours.map(shortNumber)],
    ['Mosquitto', ...theirs.map(shortNumber)],
    ['Ratio', ...[0, 1].map(at => (ours[at] / theirs[at]).toFixed(2)), ''],
  ],
  true,
);
