/**
 * CPU time and memory of access rules for 300 clients, each publishing to 20 topics.
 * Run: node --expose-gc --conditions=godwit-source bench/access-rules.ts 100 10000
 */
import { parseMosquittoAcl } from '@godwit/auth';

const client = { username: 'u', protocolVersion: 5, remoteAddress: '', remotePort: 0 } as const;

function measure(lines: number): { cpuMs: number; megabytes: number } {
  const text = Array.from({ length: lines }, (_, at) => `pattern site/${at}/%c/#`).join('\n');
  globalThis.gc?.();
  const heap = process.memoryUsage().heapUsed;
  const acl = parseMosquittoAcl('acl', text);
  globalThis.gc?.();
  const start = process.cpuUsage();
  const clients = Array.from({ length: 300 }, (_, id) => acl.of({ ...client, clientId: `${id}` }));
  for (const [id, one] of clients.entries()) {
    for (let at = 1; at <= 20; at += 1)
      one.publish(`site/${(lines * at) / 20 - 1}/${id}`, 0, false);
  }
  const { user, system } = process.cpuUsage(start);
  globalThis.gc?.();
  const megabytes = (process.memoryUsage().heapUsed - heap) / 1e6;
  if (!clients[0].publish('site/0/0', 0, false).isAllowed) throw new Error('a rule was lost');
  return { cpuMs: (user + system) / 1000, megabytes };
}

for (const lines of process.argv.slice(2).map(Number)) {
  const [, median] = [lines, lines, lines].map(measure).sort((a, b) => a.cpuMs - b.cpuMs);
  const { cpuMs, megabytes } = median;
  process.stdout.write(`${lines} lines: ${cpuMs.toFixed(0)} ms, ${megabytes.toFixed(1)} MB\n`);
}
