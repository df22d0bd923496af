/** Chooses the ports of a cluster on this machine, and writes its configuration files. */
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { serverConfig } from '@godwit/server/cluster';

const names = ['a', 'b', 'c'];
const portsEach = 6;
const logBytesMax = 4 * 1024 ** 3;

/** One node with its log server. */
export interface TrialMachine
  extends Record<'mqtt' | 'admin' | 'link' | 'nats' | 'route' | 'monitor', number> {
  readonly name: string;
  readonly nodeConfig: string;
  readonly serverConfig: string;
}

export async function writeTrialFiles(
  folder: string,
  homes: number,
): Promise<readonly TrialMachine[]> {
  const ports = await freePorts(names.length * portsEach);
  const machines = names.map(name => {
    const [mqtt, admin, link, nats, route, monitor] = ports.splice(0, portsEach);
    const files = {
      nodeConfig: join(folder, `node-${name}.toml`),
      serverConfig: join(folder, `nats-${name}.conf`),
    };
    return { name, mqtt, admin, link, nats, route, monitor, ...files };
  });
  for (const machine of machines) {
    const text = serverConfig({
      cluster: 'try',
      node: machine.name,
      listen: local(machine.nats),
      monitor: local(machine.monitor),
      route: local(machine.route),
      routes: machines.map(({ route }) => local(route)),
      folder: join(folder, `nats-${machine.name}`),
      bytesMax: logBytesMax,
    });
    await writeFile(machine.serverConfig, text);
    await writeFile(machine.nodeConfig, nodeConfig(folder, machine, machines, homes));
  }
  return machines;
}

function nodeConfig(
  folder: string,
  own: TrialMachine,
  all: readonly TrialMachine[],
  homes: number,
): string {
  return `[[listeners]]
port = ${own.mqtt}

[admin]
port = ${own.admin}

[storage]
dataDir = ${JSON.stringify(join(folder, `node-${own.name}`))}
ack = "quorum"

[cluster]
name = "try"
node = "${own.name}"
servers = ${JSON.stringify(all.map(({ nats }) => `nats://${local(nats)}`))}
monitors = ${JSON.stringify(all.map(({ monitor }) => `http://${local(monitor)}`))}
link = "${local(own.link)}"
homes = ${homes}
rebalanceSeconds = 10
`;
}

function local(port: number): string {
  return `127.0.0.1:${port}`;
}

async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map(server => once(server, 'listening')));
  const ports = servers.map(server => (server.address() as AddressInfo).port);
  await Promise.all(servers.map(server => once(server.close(), 'close')));
  return ports;
}
