/**
 * The attacks that are measured, by name. Run as a program it is the attacker: in a process of its
 * own, on the processor of the load and only in the time that the load leaves, so that an attack
 * takes nothing from those who measure it.
 *
 *   node --conditions=godwit-source bench/support/hostile-attacks.ts <name> <port>
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { fileURLToPath } from 'node:url';
import {
  Attackers,
  aliases,
  type Begin,
  deepTopics,
  flooding,
  frozen,
  packet,
  properties,
  retaining,
  subscribing,
  text,
  trickling,
} from './hostile-clients.ts';
import { loadCore, pinned, spare } from './pinning.ts';

export interface Attack {
  readonly name: string;
  /** The listener that it goes for. */
  readonly port: 'plain' | 'tls' | 'web';
  readonly begin: Begin;
  /** A longer duration, for an attack whose effect shows slowly. */
  readonly seconds?: number;
}

const file = fileURLToPath(import.meta.url);
const host = '127.0.0.1';
const trickleMs = 1_000;
const longSeconds = 12;
/** The attacker prints this once the attack is running. */
const begunMark = 'begun';

const connectPacket = packet(0x10, [...text('MQTT'), 4, 2, 0, 0, ...text('x')]);
/** The beginning of a ClientHello, long enough for every second of a run. */
const helloBytes = Buffer.from(`16030102000100${'01'.repeat(64)}`, 'hex');
const upgradeText = Buffer.from(`GET /mqtt HTTP/1.1\r\nX-Slow: ${'x'.repeat(64)}`);

/** 2,000 connections that write a byte a second each, and are opened again when they are closed. */
function trickled(bytes: Buffer): Begin {
  return async (attackers, port) => {
    const { sockets } = attackers;
    await attackers.openMany(port, 2_000);
    const offsets = sockets.map(() => 0);
    for (const socket of sockets) socket.resume();
    attackers.every(trickleMs, () => {
      for (const [at, socket] of sockets.entries()) {
        if (socket.destroyed) {
          sockets[at] = connect(port, host).on('error', () => {});
          sockets[at].resume();
          offsets[at] = 0;
        } else socket.write(bytes.subarray(offsets[at], ++offsets[at]));
      }
    });
  };
}

const nobody: Attack = { name: 'nobody', port: 'plain', begin: async () => {} };

export const attacks: readonly Attack[] = [
  nobody,
  {
    name: '10,000 connections without a word',
    port: 'plain',
    begin: async (attackers, port) => void (await attackers.openMany(port, 10_000)),
  },
  { name: '2,000 CONNECTs, a byte a second', port: 'plain', begin: trickled(connectPacket) },
  { name: '2,000 TLS handshakes, a byte a second', port: 'tls', begin: trickled(helloBytes) },
  { name: '2,000 WebSocket requests, a byte a second', port: 'web', begin: trickled(upgradeText) },
  { name: 'a frozen subscriber', port: 'plain', begin: frozen(1, 1), seconds: longSeconds },
  { name: '50 frozen subscribers', port: 'plain', begin: frozen(50, 32), seconds: longSeconds },
  { name: 'a subscriber that reads a byte a second', port: 'plain', begin: trickling },
  { name: 'a publisher that floods', port: 'plain', begin: flooding },
  { name: 'a subscriber that subscribes without end', port: 'plain', begin: subscribing },
  { name: 'a flood of retained messages', port: 'plain', begin: retaining },
  { name: 'topics of 60,000 levels', port: 'plain', begin: deepTopics },
  { name: 'a flood of topic aliases', port: 'plain', begin: aliases },
  { name: 'a flood of user properties', port: 'plain', begin: properties },
  nobody,
];

/**
 * Begins an attack in a process of its own.
 *
 * @returns what ends it
 * @throws Error when it could not be begun
 */
export async function attack({ name }: Attack, port: number): Promise<() => void> {
  const command = [process.execPath, '--conditions=godwit-source', file, name, String(port)];
  const [program, ...args] = pinned(loadCore, spare(command));
  const attacker = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const end = (): void => void attacker.kill('SIGKILL');
  process.once('exit', end);
  const [said] = await Promise.race([once(attacker.stdout, 'data'), once(attacker, 'exit')]);
  if (String(said) !== begunMark) throw new Error(`${name}: the attack did not begin`);
  return () => {
    process.off('exit', end);
    end();
  };
}

if (process.argv[1] === file) {
  const [name, port] = process.argv.slice(2);
  const wanted = attacks.find(one => one.name === name);
  if (wanted === undefined) throw new Error(`there is no attack called ${name}`);
  await wanted.begin(new Attackers(), Number(port));
  process.stdout.write(begunMark);
  // Some attacks have nothing more to do than to be there.
  setInterval(() => {}, trickleMs);
}
