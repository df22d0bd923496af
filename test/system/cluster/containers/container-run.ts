/**
 * Runs the commands of a chart's pods or a Compose file's services on a test site, with their
 * variables and files. Folders stand in for volumes. A program for `runIsolated`.
 */
import { doesNotMatch, equal, match } from 'node:assert/strict';
import { appendFileSync, readFileSync, rmSync } from 'node:fs';
import { connectAsync } from 'mqtt';
import { type Machine, Service } from '../machine.ts';
import { balancerHost } from '../operator.ts';
import { Site, until } from '../site.ts';
import {
  type Container,
  commandLine,
  localize,
  prepareSite,
  startNameServer,
  writeFiles,
} from './container.ts';

export interface Deployment {
  /** Texts by their path in the containers. */
  readonly files: Readonly<Record<string, string>>;
  /** A node without `server` runs its own log server. */
  readonly machines: readonly { readonly node: Container; readonly server?: Container }[];
  /** Arguments with which `godwit ctl` reaches the API. */
  readonly access: string;
  readonly setup?: Container;
  readonly balancer?: Container;
  readonly serverProbe?: readonly string[];
  readonly reloadsCertificates?: boolean;
}

const deployment: Deployment = JSON.parse(readFileSync(process.argv[2], 'utf8'));
const site = await Site.create();
const [a, b] = site.machines;

/** Like `kubectl exec` in the first node's container. Rejects unless the command succeeds. */
async function exec(...command: string[]): Promise<string> {
  const service = a.service(...commandLine(a, { ...deployment.machines[0].node, command }));
  service.start();
  equal(await service.exited, 0, service.output);
  return service.output;
}

let nameServer: Service | undefined;
let nextAddress = 100;

/** Kills the machines' containers, and starts them again at new addresses. */
async function recreate(machines: readonly Machine[]): Promise<void> {
  for (const machine of machines) {
    await Promise.all([machine.node.stop(), machine.server.stop()]);
    nextAddress += 1;
    machine.host = `192.0.2.${nextAddress}`;
    machine.ip('addr flush dev eth0');
    machine.ip(`addr add ${machine.host}/24 dev eth0`);
  }
  const records = deployment.machines.map(
    ({ node, server }, at) =>
      `--host-record=${node.hostName},${(server ?? node).hostName},${site.machines[at].host}`,
  );
  await nameServer?.stop();
  nameServer = await startNameServer(...records);
  for (const machine of machines) {
    for (const role of ['node', 'server'] as const) {
      const container = deployment.machines[site.machines.indexOf(machine)][role];
      if (container === undefined) continue;
      machine[role] = machine.service(...commandLine(machine, container));
      machine[role].start();
    }
  }
  for (const { node } of machines)
    await until('the node has joined', () => /this node is (a door|the home)/.test(node.output));
  const status = await until('the cluster is healthy', () =>
    exec('sh', '-c', `godwit cluster status --json ${deployment.access}`),
  );
  equal(JSON.parse(status).nodes.length, 3);
}

/** The first container comes back with an empty volume. It must join, and found no second cluster. */
async function emptyFirstVolume(): Promise<void> {
  await a.node.stop('SIGTERM');
  rmSync(localize(a, '/var/lib/godwit'), { recursive: true });
  await recreate([a]);
  await until('it has joined again', () => a.node.output.includes('this machine has joined'));
  doesNotMatch(a.node.output, /is the first machine/);
}

try {
  const { setup, balancer, serverProbe, access } = deployment;
  prepareSite(site);
  for (const machine of site.machines) writeFiles(machine, deployment.files);
  if (setup) await exec(...setup.command);
  if (balancer) new Service(commandLine(a, balancer)).start();
  await recreate(site.machines);
  await exec('sh', '-c', `echo secret | godwit ctl add-user ada ${access}`);
  // The third machine keeps running, so it has to find the new addresses of the others.
  await recreate([a, b]);
  if (deployment.machines[0].server === undefined) await emptyFirstVolume();
  const login = { username: 'ada', password: 'secret', reconnectPeriod: 0 };
  await until('the user connects', () =>
    connectAsync(`mqtt://${balancer ? balancerHost : b.host}`, login, false),
  );
  match(
    await exec(
      'sh',
      '-c',
      'godwit cluster backup /var/lib/godwit/backup -c /etc/godwit/godwit.toml',
    ),
    /verified/,
  );
  if (serverProbe) await until('the probe passes', () => exec(...serverProbe).then(() => true));
  if (deployment.reloadsCertificates) {
    appendFileSync(localize(a, '/etc/godwit-nodes/ca.crt'), site.authority.ca);
    await until('the log server reloads', () => a.server.output.includes('Reloaded server'));
  }
} catch (error) {
  console.log(error, `\n${site.logs()}`);
  process.exitCode = 1;
}
await site.close();
process.exit();
