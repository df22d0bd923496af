/**
 * How long a change of a user or a rule set takes while many clients are connected. The clients are
 * in memory, and each has a subscription that a rule set allows.
 * Run: npm run bench -- stored-settings 100000
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodePacket, PacketType } from '@godwit/protocol';
import { sleep, systemClock } from '@godwit/runtime';
import { loadConfig, Server } from '@godwit/server';
import { MemoryNetwork } from '@godwit/transport';

const count = Number(process.argv[2] ?? 100_000);
const dataDir = mkdtempSync(join(tmpdir(), 'godwit-settings-'));
const set = [
  ...[`storage.dataDir=${dataDir}`, 'listeners.0.port=0', 'limits.loopDelayMaxMs=0'],
  ...['authenticators.0.type=store', 'acl.store=true', 'auth.allowAnonymous=always'],
];
const server = await Server.start(await loadConfig({ set }), { write() {} });
const ruleSet = (topic: string) => {
  const document = { rules: [{ allow: 'subscribe', topics: ['to/%c/#', topic] }] };
  return [{ kind: 'rule-sets', name: 'devices', document }];
};
await server.settings!.change(ruleSet('first'), false);
await server.users!.put('meter', { password: 'secret' });

const network = new MemoryNetwork(systemClock.defer);
network.listen('broker', server.entrance(server.config.listeners[0]));
for (let at = 0; at < count; at += 1) {
  const stream = network.connect('broker');
  stream.open({ onData() {}, onEnd() {}, onDrain() {}, onClose() {} });
  const connect = {
    protocolVersion: 5,
    cleanStart: true,
    keepAlive: 0,
    clientId: `${at}`,
  } as const;
  const options = { qos: 0, noLocal: false, retainAsPublished: false, retainHandling: 0 } as const;
  const subscriptions = [{ filter: `to/${at}/#`, ...options }];
  const packets = [
    encodePacket({ type: PacketType.connect, ...connect }, 5)!,
    encodePacket({ type: PacketType.subscribe, packetId: 1, subscriptions }, 5)!,
  ];
  stream.write(Buffer.concat(packets), () => {});
  while (at % 500 === 499 && server.broker.metrics.subscriptions <= at) await sleep(systemClock, 1);
}

const changes: Record<string, (round: string) => Promise<unknown>> = {
  'a user': round => server.users!.put('meter', { groups: [round] }),
  'a rule set': round => server.settings!.change(ruleSet(round), false),
  'a dry run': round => server.settings!.impactOf(ruleSet(round)),
};
for (const [name, change] of Object.entries(changes)) {
  const times: [cpuMs: number, ms: number][] = [];
  for (const round of 'abcde') {
    const [start, startMs] = [process.cpuUsage(), systemClock.monotonicMs()];
    await change(round);
    const { user, system } = process.cpuUsage(start);
    times.push([(user + system) / 1000, systemClock.monotonicMs() - startMs]);
  }
  const [cpuMs, ms] = times.sort(([a], [b]) => a - b)[2].map(Math.round);
  const clients = server.broker.metrics.subscriptions;
  process.stdout.write(`${name}, ${clients} clients: ${ms} ms, ${cpuMs} ms of processor time\n`);
}
await server.close();
rmSync(dataDir, { recursive: true });
