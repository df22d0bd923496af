/**
 * A real broker with every feature on, and devices that each come once. Memory, open files and disk
 * have to level off; the command fails if the last third of the run has raised one of them by a tenth.
 *
 *     npm run bench -- soak [DEVICES] [HOMES]    # default: a million devices, one home
 */
import { once } from 'node:events';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import { workQueue } from '@godwit/client';
import { connect } from '@godwit/client/node';
import { encodePacket, FrameReader, type Packet, PacketType } from '@godwit/protocol';
import { Program } from '@godwit/testkit/program';
import { launcher } from '../support/broker-process.ts';
import { median, table } from '../support/report.ts';

const [devices = 1_000_000, homes = 1] = process.argv.slice(2).map(Number);
const [atOnce, samples, keepSeconds] = [50, 12, 5];

const config = `
storage.dataDir = "data"
threads.homes = ${homes}
acl.file = "acl.toml"
log.level = "warn"
limits.loopDelayMaxMs = 0
presence.keepSeconds = ${keepSeconds}
sparkplug.aware = true

[topics]
delayMaxSeconds = 10
rewrite = [{ from = "old/#", to = "site/{1}" }]
subscribe = [{ filter = "commands/{clientId}", qos = 1 }]
stamp = [{ filter = "site/#" }]

[[schemas]]
name = "temp"
filter = "site/+/temp"
schema = '{"properties": {"celsius": {"type": "number"}}}'

[[streams]]
name = "readings"
filter = "site/#"
keepSeconds = ${keepSeconds}

[[queues]]
name = "jobs"
filter = "site/+/temp"

[[flows]]
name = "copy"
from = "site/+/temp"
to = "copy/{topic}"
`;

const rules = `
[[rules]]
allow = ["publish", "subscribe"]
topics = ["old/%c/#", "site/%c/#", "hello/%c", "commands/%c"]

[[rules]]
clientId = "worker"
allow = "subscribe"
topics = ["$queue/jobs", "site/#"]
`;

/** All that a device sends: it has a session and a will, announces itself, and reports twice. */
function packetsOf(clientId: string): Buffer {
  const payload = Buffer.from('{"celsius":21}');
  const publish = { type: PacketType.publish, payload, qos: 1, retain: false, dup: false } as const;
  const packets: Packet[] = [
    {
      ...{
        type: PacketType.connect,
        protocolVersion: 5,
        clientId,
        cleanStart: false,
        keepAlive: 60,
      },
      will: { topic: `site/${clientId}/gone`, payload, qos: 1, retain: false },
      properties: { sessionExpiryInterval: keepSeconds },
    },
    {
      ...{ ...publish, topic: `hello/${clientId}`, retain: true, packetId: 1 },
      properties: { messageExpiryInterval: keepSeconds },
    },
    { ...publish, topic: `old/${clientId}/temp`, packetId: 2 },
    { ...publish, topic: `$delayed/1/site/${clientId}/later`, packetId: 3 },
  ];
  return Buffer.concat(packets.map(packet => encodePacket(packet, 5)!));
}

/** Resolves when the device has its three acknowledgements and has vanished. */
async function visit(port: number, clientId: string): Promise<void> {
  const socket = connectTcp({ port, host: '127.0.0.1', noDelay: true });
  const reader = new FrameReader(65_536);
  let acknowledged = 0;
  socket.on('data', (chunk: Buffer) => {
    reader.push(chunk);
    while (reader.next()) {
      if (reader.header >> 4 !== PacketType.puback) continue;
      const isRefused =
        reader.end - reader.bodyStart > 2 && reader.bytes[reader.bodyStart + 2] >= 0x80;
      if (!isRefused) acknowledged += 1;
      if (isRefused || acknowledged === 3) socket.resetAndDestroy();
    }
  });
  socket.write(packetsOf(clientId));
  await once(socket, 'close');
  if (acknowledged < 3) throw new Error(`${clientId} got only ${acknowledged} acknowledgements`);
}

/** Resident memory in MB, open files, and the data directory in MB. */
function usageOf(pid: number, folder: string): number[] {
  const residentKb = Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]);
  const diskBytes = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .map(name => statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((sum, size) => sum + size, 0);
  return [residentKb / 1024, readdirSync(`/proc/${pid}/fd`).length, diskBytes / 1024 ** 2];
}

const scratch = join(import.meta.dirname, '../../.cache');
mkdirSync(scratch, { recursive: true });
const folder = mkdtempSync(join(scratch, 'soak-'));
writeFileSync(join(folder, 'godwit.toml'), config);
writeFileSync(join(folder, 'acl.toml'), rules);
const args = [launcher, 'serve', '-c', join(folder, 'godwit.toml'), '--port', '0', '--admin', '0'];
const server = new Program(process.execPath, args, { lifeMs: 0, cwd: folder });
const rows: number[][] = [];
try {
  const url = await server.says(/listening on (\S+)\n/);
  await using worker = await connect(url, { clientId: 'worker' });
  await workQueue(worker, 'jobs', () => {}, { concurrency: 100 });
  for (let next = 0, sample = 1; sample <= samples; sample += 1) {
    const end = Math.round((devices * sample) / samples);
    const lanes = Array.from({ length: atOnce }, async () => {
      while (next < end) {
        next += 1;
        await visit(Number(new URL(url).port), `device-${next}`);
      }
    });
    await Promise.all(lanes);
    rows.push([end, ...usageOf(server.process.pid!, join(folder, 'data'))]);
  }
} finally {
  await server.stop('SIGTERM');
  rmSync(folder, { recursive: true });
}

const head = ['devices', 'memory, MB', 'open files', 'disk, MB'];
table(
  head,
  rows.map(row => row.map(value => value.toFixed(0))),
  false,
);
for (const column of [1, 2, 3]) {
  const values = rows.map(row => row[column]);
  const [middle, last] = [Math.max(...values.slice(0, 8)), median(values.slice(8))];
  // The sockets of the last devices may not be closed yet.
  if (last <= 1.1 * middle + (column === 2 ? atOnce : 0)) continue;
  console.log(
    `${head[column]} has not levelled off: ${middle.toFixed(0)}, then ${last.toFixed(0)}`,
  );
  process.exitCode = 1;
}
